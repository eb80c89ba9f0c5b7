import Table from 'cli-table3';

/**
 * The look of tables in the terminal: words to the left, numbers to the right.
 *
 * @param {(string | number)[][]} rows the head first
 * @param {number[]} words the columns that have words
 */
export function textTable([head = [], ...body], words) {
  const table = new Table({
    head: head.map(String),
    colAligns: head.map((_, column) => (words.includes(column) ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });
  table.push(...body);
  return table.toString();
}
