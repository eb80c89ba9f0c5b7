import { expect, test } from '@jest/globals';
import { CLIENT_OPTIONS, DEFAULTS, LOCK_OPTIONS } from '../client/options/option-table.js';
import { assertNotSeconds, checkKeepUnit, warnIfMeantAsSeconds } from './duration-unit-warning.js';
import { lockSubject } from './invalid-option.js';
import { Warnings } from './warnings.js';

function logged(...calls: object[]): string[] {
  const lines: string[] = [];
  const warnings = new Warnings({ warn: (line) => void lines.push(line) });
  for (const options of calls) warnIfMeantAsSeconds(warnings, options, lockSubject('pay'));
  return lines;
}

const DURATIONS = Object.entries({ ...CLIENT_OPTIONS, ...LOCK_OPTIONS }).flatMap(([name, option]) =>
  'setting' in option && option.setting.endsWith('Ms') && name !== 'shutdown' ? name : [],
);

test.each([...DURATIONS, 'renew', 'keep', 'every', 'timeout'])('warns about %s: 2', (name) => {
  const line = `[DURATION_TOO_SHORT] Lock "pay": ${name}: 2 means 2 ms. If you meant seconds, write '2s'; otherwise '2ms'.`;
  expect([logged({ [name]: 2 }), logged({ [name]: ' 2' }), logged({ [name]: '2ms' })]).toEqual([[line], [line], []]);
});

test.each([
  [{ shutdown: { drain: 10 } }, 'shutdown.drain: 10'],
  [{ backoff: { initial: 1 } }, 'backoff.initial: 1'],
  [{ backoff: { max: 10 } }, 'backoff.max: 10'],
  [{ replicas: { ack: 1, timeout: 1 } }, 'replicas.timeout: 1'],
  [{ wait: 60 }, 'wait: 60'],
  [{ keep: 86_400 }, 'keep: 86400'],
  [{ keep: 2_592_000 }, 'keep: 2592000'],
])('warns about %j', (options, text) => {
  expect(logged(options)).toEqual([expect.stringContaining(`${text} means`)]);
});

test.each([
  DEFAULTS,
  { wait: 0, minHold: '0', shutdown: { drain: 0 } },
  { wait: 50, nodeTimeout: 5, renew: true, replicas: false },
  { keep: 3_600_000, maxHold: Infinity },
])('accepts the plausible values %j', (options) => {
  expect(logged(options)).toEqual([]);
});

test.each([300, 1_800, 3_600, 36_000, 86_400, 2_592_000, 31_536_000])(
  "a decorator's keep: %i needs its unit",
  (keep) => {
    expect(() => assertNotSeconds('keep', keep, 'pay')).toThrow(`Write '${keep}s'`);
  },
);

test.each([1_500, 5e3, 9e4, 36e5, 864e5, 2592e6, 2 ** 31 - 1, '2592000s'])(
  "a decorator's keep: %p is accepted",
  (keep) => {
    expect(() => assertNotSeconds('keep', keep, 'pay')).not.toThrow();
  },
);

function isRefusedInCall(keep: unknown): boolean {
  try {
    checkKeepUnit(new Warnings({ warn: () => undefined }), keep, lockSubject('pay'));
    return false;
  } catch (error) {
    return (error as Error).message.includes('needs its unit');
  }
}

test.each([60, 300, 900, 3_600, '3600', 43_200, 86_400, 604_800, 1_296_000, 2_592_000, 31_536_000])(
  "a call's keep: %p needs its unit",
  (keep) => {
    expect(isRefusedInCall(keep)).toBe(true);
  },
);

test("a call's keep that is computed is refused for only 14 of the milliseconds in a minute", () => {
  const refused = Array.from({ length: 60_001 }, (_, ms) => ms).filter(isRefusedInCall);
  expect(refused).toEqual([60, 120, 300, 600, 900, 1_200, 1_800, 3_600, 7_200, 10_800, 14_400, 21_600, 28_800, 43_200]);
  expect([36e5, 864e5, '3600ms', '3600s', undefined].filter(isRefusedInCall)).toEqual([]);
});

test('a Temporal.Duration has its unit', () => {
  const keep = Temporal.Duration.from({ milliseconds: 60 });
  expect(() => assertNotSeconds('keep', keep, 'pay')).not.toThrow();
  expect(logged({ keep })).toEqual([]);
});

test('logs each option once', () => {
  expect(logged({ ttl: 30, wait: 5 }, { ttl: 10 }, { wait: 1 })).toHaveLength(2);
});
