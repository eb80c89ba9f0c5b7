import { describe, expect, test } from '@jest/globals';
import { clockText, fromClockText } from './clock-text.js';
import { durationText } from './duration-text.js';
import { tableText, tableWithFullLastColumn, type Column } from './table.js';
import { wrap } from './wrap.js';

test.each([
  [-5, '0ms'],
  [999, '999ms'],
  [1_000, '1s'],
  [125_400, '2m 5s'],
  [3_600_000, '1h'],
  [90_061_000, '1d 1h'],
])('formats %d ms as %s', (ms, text) => {
  expect(durationText(ms)).toBe(text);
});

test('includes the date in a time unless it is today', () => {
  const noon = new Date(2026, 6, 9, 12, 4, 5).getTime();
  expect(clockText(noon, new Date(2026, 6, 9, 23, 59, 59).getTime())).toBe('12:04:05');
  expect(clockText(noon, new Date(2026, 6, 10).getTime())).toBe('2026-07-09 12:04:05');
});

test('parses each time that it prints, and leaves other text unchanged', () => {
  const now = Date.UTC(2026, 6, 9);
  for (let at = Date.UTC(2026, 0); at < Date.UTC(2027, 0); at += 3_600_000) {
    expect(Date.parse(fromClockText(clockText(at, now), now) ?? '')).toBe(at);
  }
  for (const text of ['8h', '2026-02-30 02:00:00', '25:00:00', undefined]) expect(fromClockText(text)).toBe(text);
});

test('wraps a long text between words, and a long word anywhere', () => {
  expect(wrap('the quick brown fox jumps over the dog', 20)).toEqual(['the quick brown fox', 'jumps over the dog']);
  expect(wrap('x'.repeat(25), 20)).toEqual(['x'.repeat(20), 'x'.repeat(5)]);
});

describe('A table', () => {
  interface Row {
    readonly key: string;
    readonly kind: string;
    readonly waiting: number;
  }
  const columns: readonly Column<Row>[] = [
    { head: 'KEY', text: ({ key }) => key, shrinks: true },
    { head: 'KIND', text: ({ kind }) => kind, dropOrder: 1 },
    { head: 'WAITING', text: ({ waiting }) => String(waiting), align: 'right' },
  ];
  const rows = [{ key: 'scheduler:nightly-report', kind: 'lock', waiting: 12 }];
  const at = (width?: number): string[] => tableText(rows, columns, (_, text) => text, width).split('\n');

  test('is as wide as it needs to be', () => {
    expect(at()).toEqual(['KEY                       KIND  WAITING', 'scheduler:nightly-report  lock       12']);
  });

  test('truncates a column that may shrink', () => {
    expect(at(32)).toEqual(['KEY                KIND  WAITING', 'scheduler:nightl…  lock       12']);
  });

  test('drops columns before the truncated one becomes unreadable', () => {
    expect(at(24)).toEqual(['KEY              WAITING', 'scheduler:nigh…       12']);
  });

  test('moves a last column that must stay whole to separate lines', () => {
    const all = [{ head: 'KIND', text: ({ kind }: Row) => kind }, { head: 'KEY', text: ({ key }: Row) => key }] as const; // prettier-ignore
    const lines = (width: number): string => tableWithFullLastColumn(rows, all, (_, text) => text, width);
    expect(lines(30)).toBe('KIND  KEY\nlock  scheduler:nightly-report');
    expect(lines(29)).toBe('KIND\n  KEY\nlock\n  scheduler:nightly-report');
  });

  test('counts Chinese characters as two', () => {
    const [head = '', row = ''] = tableText(
      [{ key: '订单:7', kind: 'lock', waiting: 0 }],
      columns,
      (_, text) => text,
    ).split('\n');
    expect([head, row]).toEqual(['KEY     KIND  WAITING', '订单:7  lock        0']);
  });
});
