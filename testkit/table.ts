import Table from 'cli-table3';

/**
 * Formats a table for the terminal, with text aligned left and numbers aligned right.
 *
 * @param rows starting with the header
 * @param words the indexes of the text columns
 */
export function textTable([head = [], ...body]: (string | number)[][], words: number[]) {
  const table = new Table({
    head: head.map(String),
    colAligns: head.map((_, column) => (words.includes(column) ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });
  table.push(...body);
  return table.toString();
}
