import { describe, expect, it } from '@jest/globals';
import { CronTime } from 'cron';
import { isCronTime, Schedule } from './schedule.js';

const at = (text: string): number => Date.parse(text);
const MINUTE = 60_000;
const NO_TICK = { tick: undefined, periodMs: undefined };

function tickOf(time: CronTime, now: number): { tick: number | undefined; periodMs: number | undefined } {
  const schedule = Schedule.of(time);
  const tick = schedule.recent(now);
  return { tick, periodMs: tick && schedule.periodAfter(tick) };
}

describe('the tick of a call', () => {
  it.each([
    ['* * * * * *', 'at the tick', '2026-05-04T10:00:07.000Z', '2026-05-04T10:00:07.000Z', 1_000],
    ['* * * * * *', 'late', '2026-05-04T10:00:07.999Z', '2026-05-04T10:00:07.000Z', 1_000],
    ['*/5 * * * * *', 'later than a second', '2026-05-04T10:00:07.100Z', '2026-05-04T10:00:05.000Z', 5_000],
    ['0,5,10 * * * * *', 'after uneven ticks', '2026-05-04T10:00:50.000Z', '2026-05-04T10:00:10.000Z', 50_000],
    ['* * * * *', 'nearly a minute late', '2026-05-04T10:00:59.900Z', '2026-05-04T10:00:00.000Z', MINUTE],
    ['0 2 * * *', 'once a day', '2026-05-04T02:00:00.300Z', '2026-05-04T02:00:00.000Z', 24 * 60 * MINUTE],
    ['0 9 * * 1-5', 'over a weekend', '2026-05-08T09:00:01.000Z', '2026-05-08T09:00:00.000Z', 72 * 60 * MINUTE],
  ])('is found for %s, %s', (expression, _when, now, tick, periodMs) => {
    expect(tickOf(new CronTime(expression, 'UTC'), at(now))).toEqual({ tick: at(tick), periodMs });
  });

  it.each([
    ['0 2 * * *', '2026-05-04T02:01:00.100Z'],
    ['0 0 30 2 *', '2026-05-04T02:01:00.100Z'],
  ])('is absent for %s if no tick was due in the last minute', (expression, now) => {
    expect(tickOf(new CronTime(expression, 'UTC'), at(now))).toEqual(NO_TICK);
  });

  it('is the latest one, even if the node still expects an earlier one', () => {
    const schedule = Schedule.of(new CronTime('*/10 * * * * *', 'UTC'));
    expect(schedule.recent(at('2026-05-04T10:00:21Z'), at('2026-05-04T10:00:10Z'))).toBe(at('2026-05-04T10:00:20Z'));
  });

  it('is the same for nodes whose clocks are apart', () => {
    const time = new CronTime('*/10 * * * * *', 'UTC');
    const ticks = [0, 700, 1_400, 9_900].map((late) => tickOf(time, at('2026-05-04T10:00:10.000Z') + late).tick);
    expect(new Set(ticks)).toEqual(new Set([at('2026-05-04T10:00:10.000Z')]));
  });

  it.each([
    [new CronTime('0 8 * * *', 'Asia/Shanghai')],
    [new CronTime('30 5 * * *', null, 330)],
    [new CronTime('2 0 * * *', null, 2)],
    [new CronTime('55 23 * * *', null, -5)],
    [new CronTime('0 0 * * *', 'UTC')],
  ])('follows the time zone of the schedule', (time) => {
    expect(tickOf(time, at('2026-05-04T00:00:00.200Z'))).toEqual({
      tick: at('2026-05-04T00:00:00.000Z'),
      periodMs: 24 * 60 * MINUTE,
    });
  });

  it('is found when the clocks of a zone go forward or back', () => {
    const time = new CronTime('30 2 * * *', 'Europe/Berlin');
    expect(tickOf(time, at('2026-03-28T01:30:00.100Z')).tick).toBe(at('2026-03-28T01:30:00.000Z'));
    for (const day of ['2026-03-29', '2026-10-25']) {
      const tick = Schedule.of(time).next(at(`${day}T00:00:00.000Z`));
      expect(tickOf(time, tick + 100).tick).toBe(tick);
    }
  });

  it('is the date of a one-off schedule, for one minute after that date', () => {
    const time = new CronTime(new Date('2026-05-04T10:00:07.123Z'));
    const tick = at('2026-05-04T10:00:07.123Z');
    expect(tickOf(time, tick + 5)).toEqual({ tick, periodMs: undefined });
    expect(tickOf(time, tick - 5)).toEqual(NO_TICK);
    expect(tickOf(time, tick + MINUTE)).toEqual(NO_TICK);
  });

  it('is only available from an object that can compute its next date', () => {
    expect(isCronTime(new CronTime('* * * * *'))).toBe(true);
    expect([undefined, null, 'x', {}, new Date()].map(isCronTime)).toEqual([false, false, false, false, false]);
  });
});

describe('a schedule', () => {
  it('is shared by equal jobs, and forgotten after 1,000 other schedules', () => {
    const daily = (minute: number): Schedule =>
      Schedule.of(new CronTime(`${minute % 60} ${Math.floor(minute / 60)} * * *`, 'UTC+1'));
    const first = daily(0);
    expect(daily(0)).toBe(first);
    for (let minute = 1; minute <= 1_000; minute++) daily(minute);
    expect(daily(0)).not.toBe(first);
  });
});
