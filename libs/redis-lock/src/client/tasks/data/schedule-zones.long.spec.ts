import { afterEach, describe, expect, it, jest } from '@jest/globals';
import { CronTime } from 'cron';
import * as fc from 'fast-check';
import { Schedule } from './schedule.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/** Both hemispheres, changes at midnight, by half an hour and by two hours, and offsets that aren't whole hours. */
const ZONES = [
  'Africa/Casablanca',
  'America/Havana',
  'America/New_York',
  'America/Santiago',
  'America/St_Johns',
  'Antarctica/Troll',
  'Australia/Adelaide',
  'Australia/Lord_Howe',
  'Europe/Berlin',
  'Pacific/Chatham',
];

/** The two clock changes of 2025, each as the last full UTC hour before it and the local hour at that time. */
function clockChanges(timeZone: string): { at: number; hour: number }[] {
  const format = new Intl.DateTimeFormat('en-GB', { timeZone, timeStyle: 'short' });
  const changes: { at: number; hour: number }[] = [];
  const day = 24 * HOUR;
  for (let at = Date.UTC(2025, 0); at < Date.UTC(2026, 0); at += day) {
    if (format.format(at) === format.format(at + day)) continue;
    while (format.format(at + HOUR) === format.format(at + HOUR - day)) at += HOUR;
    changes.push({ at, hour: Number.parseInt(format.format(at), 10) });
  }
  return changes;
}

describe('around a clock change', () => {
  afterEach(() => void jest.restoreAllMocks());

  it.each(ZONES)('classifies each firing in %s as a tick or a DST extra', async (zone) => {
    // cron resolves an ambiguous local time by the current time.
    const clock = jest.spyOn(Date, 'now');
    const changes = clockChanges(zone);
    expect(changes).toHaveLength(2);
    const some = (min: number, max: number): fc.Arbitrary<number[]> =>
      fc.uniqueArray(fc.integer({ min, max }), { minLength: 1, maxLength: 2 });
    const nights = fc.record({
      change: fc.constantFrom(...changes),
      second: fc.constantFrom(0, 30, 59),
      minutes: some(0, 59),
      hours: fc.option(some(0, 2)),
      startedMinutes: fc.integer({ min: -120, max: 90 }),
      lateMs: fc.constantFrom(0, 5, 1_500, 59_000),
    });
    await fc.assert(
      fc.property(nights, ({ change, second, minutes, hours, startedMinutes, lateMs }) => {
        const localHours = hours?.map((hour) => (change.hour + hour) % 24).join() ?? '*';
        const time = new CronTime(`${second} ${minutes.join()} ${localHours} * * *`, zone);
        // Like a job, which computes its next time when it starts and whenever it fires.
        for (let fired = change.at + startedMinutes * MINUTE; ;) {
          clock.mockReturnValue(fired);
          const next = time.sendAt().toMillis();
          expect(next).toBeGreaterThan(fired);
          if (next > change.at + 4 * HOUR) return;
          fired = next;
          clock.mockReturnValue(fired + lateMs);
          const [schedule, now] = [Schedule.of(time), fired + lateMs];
          // A task that is due every hour keeps running through a repeated one.
          const mayBeExtra = hours !== null || zone === 'Australia/Lord_Howe';
          expect(mayBeExtra && schedule.isExtra(now) ? fired : schedule.recent(now)).toBe(fired);
        }
      }),
      { seed: Number(process.env['PROPERTY_SEED'] ?? 1), numRuns: 12 },
    );
  });

  it.each(ZONES)('a daily task in %s has exactly one tick that night, no matter when its nodes started', (zone) => {
    const clock = jest.spyOn(Date, 'now');
    const format = new Intl.DateTimeFormat('en-GB', { timeZone: zone, timeStyle: 'short' });
    for (const change of clockChanges(zone)) {
      for (const [hours, minute] of [0, 1, 2].flatMap((each) => [0, 45].map((at) => [each, at] as const))) {
        const source = `${minute} ${(change.hour + hours) % 24} * * *`;
        const time = new CronTime(source, zone);
        const ticks = new Set<number>();
        for (const started of [-3 * HOUR, 65 * MINUTE]) {
          for (let fired = change.at + started; ;) {
            clock.mockReturnValue(fired);
            fired = time.sendAt().toMillis();
            if (fired > change.at + 6 * HOUR) break;
            clock.mockReturnValue(fired);
            if (!Schedule.of(time).isExtra(fired)) ticks.add(fired);
          }
        }
        expect([source, [...ticks].map((tick) => format.format(tick))]).toEqual([source, [expect.any(String)]]);
      }
    }
  });

  it('finds the tick of a run that starts just after clocks in Antarctica/Troll go back two hours', () => {
    const tick = Date.parse('2025-10-26T02:59:59+02:00');
    jest.spyOn(Date, 'now').mockReturnValue(tick + 1_500);
    expect(Schedule.of(new CronTime('59 59 2 * * *', 'Antarctica/Troll')).recent(tick + 1_500)).toBe(tick);
  });

  it('a skipped 02:30 in Sydney becomes a tick when cron fires, and stays current for one minute', () => {
    const cronTime = new CronTime('30 2 * * *', 'Australia/Sydney');
    const schedule = Schedule.of(cronTime);
    // cron 4.4.0 fires at 03:30, and 4.4.2 at 03:00.
    const firing = cronTime.getNextDateFrom(new Date('2025-10-05T00:00:00+10:00'), 'Australia/Sydney');
    expect(firing.toISO()).toMatch(/^2025-10-05T03:[03]0:00/);
    const [tick, next] = [firing.toMillis(), Date.parse('2025-10-06T02:30:00+11:00')];
    expect([schedule.recent(tick), schedule.periodAfter(tick)]).toEqual([tick, next - tick]);
    expect([tick - 1, tick + MINUTE].map((now) => schedule.recent(now))).toEqual([undefined, undefined]);
  });
});
