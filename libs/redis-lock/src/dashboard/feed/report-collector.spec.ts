import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { BROADCAST_CHANNEL, LAST_REPORT_CHANNEL, POINT_MS, type ReportRequest } from '../reporting/messages.js';
import { ReportCollector } from './report-collector.js';

const fixture = MemoryFixture.use();

/** A process that has been up for an hour, and has a point every 3 s. */
interface Process {
  isCutOff: boolean;
  /** When it has sent all of its points. */
  readonly histories: number[];
  readonly exit: () => void;
}

describe('ReportCollector', () => {
  let collector: ReportCollector;
  let ticks: NodeJS.Timeout;
  let ids = 0;
  afterEach(async () => {
    clearInterval(ticks);
    await collector.stop();
  });

  function start(): void {
    collector = new ReportCollector('page', fixture.store.peers, undefined, () => []);
    collector.start();
    ticks = setInterval(() => collector.requestHistories(), 500);
  }

  function process(version: '5.1' | '6.0'): Process {
    const { peers } = fixture.store;
    const [id, since] = [`web-${++ids}`, Date.now() - 3_600_000];
    const send = (channel: string, after: number, more = {}): void => {
      const starts = Array.from({ length: 104 }, (_, n) => (Math.floor(Date.now() / POINT_MS) - n) * POINT_MS);
      const points = starts.filter((at) => at > after).map((at) => ({ at, tallies: {} }));
      const report = { id, host: 'web', pid: 1, version, since, points, waits: [], events: {}, tasks: [], hotKeys: [] };
      if (after === 0) self.histories.push(Date.now());
      void peers.say(channel, JSON.stringify({ ...report, ...(version === '6.0' && { after }), ...more }));
    };
    const heard = (text: string): void => {
      const { ask, after, until, historyOf } = JSON.parse(text) as ReportRequest;
      const isAsked = version === '5.1' ? after !== undefined : (historyOf?.includes(id) ?? true);
      if (isAsked && !self.isCutOff) send(ask, after ?? 0, version === '6.0' ? { until } : {});
    };
    const exit = (): void => {
      self.isCutOff = true;
      send(LAST_REPORT_CHANNEL, 0, { isLast: true });
    };
    const self: Process = { isCutOff: false, histories: [], exit };
    peers.listen([BROADCAST_CHANNEL], { heard });
    return self;
  }

  const fleet = (size: number, version: '5.1' | '6.0'): Process[] =>
    Array.from({ length: size }, () => process(version));
  const knownAgo = (ms: number): number =>
    collector.pointsAt(Math.floor((Date.now() - ms) / POINT_MS) * POINT_MS).length;

  test('asks each of 100 processes for its history once, and 10 at a time', async () => {
    const all = fleet(100, '6.0');
    start();
    await fixture.pass(60_000);
    const batches = Map.groupBy(
      all.flatMap(({ histories }) => histories),
      (at) => at,
    );
    expect([...batches.values()].map(({ length }) => length)).toEqual(Array(10).fill(10));
    expect(knownAgo(200_000)).toBe(100);
  });

  test('asks only the process that has missed some requests again', async () => {
    const [away, ...others] = [...fleet(3, '6.0'), ...fleet(1, '5.1')] as [Process, ...Process[]];
    start();
    await fixture.pass(2_000);
    away.isCutOff = true;
    await fixture.pass(60_000);
    away.isCutOff = false;
    await fixture.pass(20_000);
    expect([away, ...others].map(({ histories }) => histories.length)).toEqual([2, 1, 1, 1]);
    expect(knownAgo(60_000)).toBe(4);
  });

  test('notices a gap although a report from before it arrives only afterwards', async () => {
    const away = process('6.0');
    start();
    const say = jest.spyOn(fixture.store.peers, 'say');
    await fixture.pass(2_100);
    const [channel, delayed] = say.mock.calls.findLast(([to]) => to === 'page') as [string, string];
    away.isCutOff = true;
    await fixture.pass(60_000);
    away.isCutOff = false;
    await fixture.store.peers.say(channel, delayed);
    await fixture.pass(5_000);
    expect(knownAgo(40_000)).toBe(1);
  });

  test.each([
    [50, 1],
    [51, 0],
  ])('asks %i processes of 5.1, which all reply at once, for their history %i times', async (size, times) => {
    const all = [...fleet(size, '5.1'), process('6.0')];
    start();
    await fixture.pass(60_000);
    expect(all.map(({ histories }) => histories.length)).toEqual([...Array<number>(size).fill(times), 1]);
    expect([knownAgo(40_000), knownAgo(200_000)]).toEqual([size + 1, size * times + 1]);
  });

  test('is complete since it began to listen, or since a process has vanished without a last report', async () => {
    const [closing, crashing] = fleet(2, '6.0') as [Process, Process];
    const startedAt = Date.now();
    start();
    await fixture.pass(10_000);
    closing.exit();
    await fixture.pass(10_100);
    expect(collector.completeSince).toBeCloseTo(startedAt, -2);
    crashing.isCutOff = true;
    await fixture.pass(60_000);
    expect(collector.completeSince).toBeCloseTo(startedAt + 25_000, -2);
  });
});
