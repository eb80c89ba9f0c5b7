import CliTable from 'cli-table3';
import type { Style } from './output.js';

/** A column of a table. */
export interface Column<Row> {
  readonly head: string;
  readonly text: (row: Row) => string;
  readonly align?: 'right';
  /** The column may be truncated in a narrow terminal. */
  readonly shrinks?: true;
  /** The column may be dropped in a narrow terminal. The highest number is dropped first. */
  readonly dropOrder?: number;
}

/** The space between two columns, in characters. */
const GAP = 2;
const MIN_WIDTH = 12;

const NO_LINES = Object.fromEntries(
  'top-mid top-left top-right bottom bottom-mid bottom-left bottom-right left left-mid mid mid-mid right right-mid middle'
    .split(' ')
    .map((name) => [name, '']),
);

/**
 * Formats a table without borders. If it's wider than the terminal, columns are dropped or truncated as they allow.
 * @param width the terminal's width; undefined for no limit.
 */
export function tableText<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  style: Style,
  width = Infinity,
): string {
  const { lines, widest } = draw(rows, columns, style);
  if (widest <= width) return lines;
  const [toDrop] = columns
    .filter(({ dropOrder }) => dropOrder !== undefined)
    .sort((a, b) => (b.dropOrder ?? 0) - (a.dropOrder ?? 0));
  const shrinking = columns.findIndex(({ shrinks }) => shrinks);
  const column = columns[shrinking];
  const fullWidth = column ? draw(rows, [column], style).widest : 0;
  const availableWidth = fullWidth - (widest - width);
  if (toDrop && availableWidth < Math.min(fullWidth, MIN_WIDTH)) {
    return tableText(
      rows,
      columns.filter((each) => each !== toDrop),
      style,
      width,
    );
  }
  if (!column) return lines;
  return draw(rows, columns, style, { [shrinking]: Math.max(MIN_WIDTH, availableWidth) + GAP }).lines;
}

/**
 * Formats a table whose last column is never truncated. If the table is wider than the terminal, that column moves to
 * separate lines.
 */
export function tableWithFullLastColumn<Row>(
  rows: readonly Row[],
  columns: readonly [...Column<Row>[], Column<Row>],
  style: Style,
  width = Infinity,
): string {
  const { lines, widest } = draw(rows, columns, style);
  if (widest <= width) return lines;
  const last = columns[columns.length - 1] as Column<Row>;
  const ends = [style('dim', last.head), ...rows.map(last.text)];
  const others = tableText(rows, columns.slice(0, -1), style, width).split('\n');
  return others.map((line, index) => `${line}\n  ${ends[index]}`).join('\n');
}

/** Renders with a top border and strips it again: its length is the table's width, whatever the cells contain. */
function draw<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  style: Style,
  widths: Readonly<Record<number, number>> = {},
): { readonly lines: string; readonly widest: number } {
  const table = new CliTable({
    chars: { ...NO_LINES, top: '-' },
    style: { 'padding-left': 0, 'padding-right': GAP, head: [], border: [] },
    colAligns: columns.map(({ align }) => align ?? ('left' as const)),
    colWidths: columns.map((_, index) => widths[index] ?? null),
  });
  table.push(
    columns.map(({ head }) => style('dim', head)),
    ...rows.map((row) => columns.map(({ text }) => text(row))),
  );
  const [ruler = '', ...lines] = table.toString().split('\n');
  return { lines: lines.map((line) => line.trimEnd()).join('\n'), widest: ruler.length - GAP };
}
