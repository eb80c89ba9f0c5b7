import { describe, expect, jest, test } from '@jest/globals';
import { CronTime } from 'cron';
import * as fc from 'fast-check';
import { lookUpTick, type CronFields } from './look-up-tick.js';
import { Schedule } from './schedule.js';

const [MINUTE, HOUR] = [60_000, 3_600_000];

const fieldsOf = (time: CronTime): CronFields => time as unknown as CronFields;

describe('The look-up of a tick', () => {
  const often = (...values: string[]) => fc.constantFrom('*', '*', '*', '*', ...values);
  const expressions = fc
    .tuple(
      fc.constantFrom('0', '0', '59', '*/20', '*'),
      fc.constantFrom('*', '0', '*/7', '30,45', '59'),
      often('0', '2', '1-3', '*/5', '23'),
      often('1-15', '*/2'),
      often('3,10', '1-4,9-11', '4,11,12'),
      often('1-5', '0,6'),
    )
    .map((fields) => fields.join(' '));

  test.each([
    ['Europe/Berlin', '2025-03-30T01:00Z', '2025-10-26T01:00Z'],
    ['America/Santiago', '2025-04-06T03:00Z', '2025-09-07T04:00Z'],
    ['America/St_Johns', '2025-03-09T05:30Z', '2025-11-02T04:30Z'],
    ['Antarctica/Troll', '2025-03-30T01:00Z', '2025-10-26T01:00Z'],
    ['Australia/Lord_Howe', '2025-04-05T15:00Z', '2025-10-04T15:30Z'],
    // No clock change, but a leap day and a new year.
    ['Asia/Kathmandu', '2024-02-29T18:15Z', '2025-12-31T18:15Z'],
  ])('agrees with cron in %s, around %s and %s', async (timeZone, ...changes) => {
    const { zone } = new CronTime('* * * * *', timeZone).sendAt();
    const within = (hours: number) => fc.noBias(fc.integer({ min: -hours * HOUR, max: hours * HOUR }));
    let found = 0;
    await fc.assert(
      fc.property(expressions, fc.constantFrom(...changes), fc.oneof(within(4), within(72)), (source, change, ms) => {
        const [time, after] = [new CronTime(source, timeZone), Date.parse(change) + ms];
        const tick = lookUpTick(fieldsOf(time), after, (hour) => zone.offset(hour * HOUR));
        if (tick === undefined) return;
        found++;
        expect([time.getNextDateFrom(new Date(after), timeZone).toMillis(), Schedule.of(time).next(after)]).toEqual([
          tick,
          tick,
        ]);
      }),
      { seed: Number(process.env['PROPERTY_SEED'] ?? 1), numRuns: 200 },
    );
    expect(found).toBeGreaterThan(30);
  });

  test.each<[string, CronFields, boolean]>([
    ['months from 0', { month: { 0: true, 4: true } }, true],
    ['other months from 0', { month: { 0: true, 5: true } }, false],
    ['months from 1', { month: { 5: true, 12: true } }, true],
    ['other months from 1', { month: { 4: true, 12: true } }, false],
    ['a month that may be May or June', { month: { 5: true } }, false],
    ['a missing field', { hour: undefined }, false],
    ['an empty field', { hour: {} }, false],
  ])('in May, with %s', (_, changed, isFound) => {
    const [fields, after] = [{ ...fieldsOf(new CronTime('* * * * *')), ...changed }, Date.UTC(2026, 4, 4)];
    expect(lookUpTick(fields, after, () => 0)).toBe(isFound ? after + MINUTE : undefined);
  });

  test('leaves cron only the first and the current ticks of a long downtime', () => {
    const time = new CronTime('* * * * *', 'Europe/Paris');
    const [schedule, now] = [Schedule.of(time), Date.UTC(2026, 4, 4)];
    const calculate = jest.spyOn(time, 'getNextDateFrom');
    const firstTick = now - 60 * HOUR;
    expect(schedule.between(firstTick - 1, now)).toEqual({ firstTick, tick: now, count: 100 });
    const calculated = new Set(calculate.mock.results.map(({ value }) => Number(value)));
    expect([...calculated]).toEqual([firstTick, now - MINUTE, now, now + MINUTE]);
  });

  test('calculates the ticks that it leaves to cron only once', () => {
    const time = new CronTime('* * * 5 *', 'UTC');
    const count = () => Schedule.of(time).between(Date.UTC(2026, 4, 4), Date.UTC(2026, 4, 6))?.count;
    count();
    const calculate = jest.spyOn(time, 'getNextDateFrom');
    expect([count(), calculate.mock.calls]).toEqual([100, []]);
  });
});
