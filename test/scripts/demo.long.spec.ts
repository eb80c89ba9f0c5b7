import { describe, expect, test } from '@jest/globals';
import { brokenClaims, type Results } from '../../scripts/demo/claims.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { countTicks } from '../../scripts/demo/cron.ts';
import { ending } from '../../scripts/demo/ending.ts';
import { speedOf, turns } from '../../scripts/demo/speed.ts';
import { routes } from '../../testkit/sale/clicks.ts';
import type { Firing, NodeStats } from '../../testkit/sale/node.ts';

const run = (tick: number, at = tick + 4): Firing => ({ at, ran: true, tick });
const skip = (at: number): Firing => ({ at, ran: false });
const node = (firings: Firing[], ...missed: NodeStats['missed']): NodeStats => ({ indexHits: 0, firings, missed });

describe('countTicks', () => {
  test('counts each run for its tick, however early or late it began, and no tick outside the watch', () => {
    const first = node([run(9_000, 10_100), run(10_000, 11_500), run(12_000, 11_999), run(13_000)]);
    expect(countTicks([first, node([run(11_000)]), node([skip(10_001)]), node([])], 10, 12)).toEqual({
      ticks: 3,
      runs: 3,
      byNode: [2, 1, 0, 0],
      firedOn: 3,
      missed: 0,
      lost: 0,
      doubled: 0,
    });
  });

  test("doesn't let a tick with two runs make up for one with none, even if no node fired then", () => {
    const stats = [node([run(10_000)]), node([run(10_000, 10_900)])];
    expect(countTicks(stats, 10, 11)).toMatchObject({ ticks: 2, runs: 2, doubled: 1, lost: 1 });
  });

  test('excuses only the ticks that a report names, and counts a repeated report once', () => {
    const report = { firstTick: 11_000, tick: 13_000 };
    const stats = [node([], report), node([], report)];
    expect(countTicks(stats, 10, 14)).toMatchObject({ missed: 3, lost: 2 });
  });

  test("doesn't let a report excuse a second run", () => {
    const stats = [node([run(10_000)], { firstTick: 10_000, tick: 10_000 }), node([run(10_000)])];
    expect(countTicks(stats, 10, 10)).toMatchObject({ missed: 0, doubled: 1 });
  });
});

describe('The speed of a route', () => {
  test('is the same for equal routes on nodes that get steadily faster', () => {
    const samples = turns.map((route, turn) => ({ route, waits: [1], ms: 17.5 - turn, written: 1 }));
    expect(routes.map((route) => speedOf(route, samples).perSecond)).toEqual([100, 100, 100, 100]);
  });

  test("covers all of its rounds, and no other route's", () => {
    const speed = speedOf('locked', [
      { route: 'locked', waits: [90, 300], ms: 300, written: 320 },
      { route: 'queued', waits: [1, 2], ms: 2, written: 900 },
      { route: 'locked', waits: [20, 100], ms: 100, written: 120 },
    ]);
    expect(speed).toEqual({ requests: 4, perSecond: 10, p50: 90, p99: 300, written: 220 });
  });
});

describe('The verdict', () => {
  const sold = {
    requests: 900,
    answers: { 201: 100, 400: 800 },
    orders: 100,
    duplicates: 0,
    oversold: 0,
    stockLeft: 0,
  };
  const sale = { ...sold, indexHits: 0, ms: 1_000 };
  const speed = { requests: 3_000, perSecond: 900, p50: 1_600, p99: 3_200, written: 3_300 };
  const good: Results = {
    unprotected: { 'in-process': { ...sale, duplicates: 9 }, simple: sale, locked: sale, queued: sale },
    protected: { 'in-process': { ...sale, indexHits: 9 }, simple: sale, locked: sale, queued: sale },
    speed: { 'in-process': speed, simple: speed, locked: speed, queued: { ...speed, perSecond: 5_000 } },
    cron: { ticks: 22, runs: 22, byNode: [8, 7, 7], firedOn: 3, missed: 0, lost: 0, doubled: 0 },
    takeover: { ms: 3_010, ttl: 3_000 },
    killedRun: { killed: 'node-1', finishedBy: 'node-2', attempt: 2, ms: 10_400, ttl: 10_000 },
  };

  test('explains its terms beside the figures', () => {
    const summary = ending(good).replace(/[\s│]+/g, ' ');
    expect(summary).toContain('nodes (processes of the example app) offered 100 vouchers to 300 users');
    expect(summary).toContain('9 orders went to users who already had a voucher');
    expect(summary).toContain('queued route 5000 1600 ms 3200 ms 3300 ms');
    expect(summary).toContain('each time it is due (a tick). On three nodes, the task had 22 ticks, and ran 22 times');
  });

  test('reports nothing for a good run', () => {
    expect(brokenClaims(good)).toEqual([]);
  });

  test('explains the ticks that the library has reported as missed, and accepts them', () => {
    const slow = { ...good, cron: { ...good.cron, runs: 19, missed: 3 } };
    expect(brokenClaims(slow)).toEqual([]);
    expect(ending(slow)).toContain('ran 19 times in total.\n   The library reported 3 ticks as missed. If several');
    expect(ending(good)).not.toContain('missed');
  });

  test.each<[string, Partial<Results>, RegExp]>([
    [
      'no duplicates without a shared lock',
      { unprotected: { ...good.unprotected, 'in-process': sale } },
      /lets duplicate orders through/,
    ],
    [
      'a duplicate under the lock',
      { unprotected: { ...good.unprotected, locked: { ...sale, duplicates: 1 } } },
      /renewed lock lets no/,
    ],
    [
      'too few orders',
      { protected: { ...good.protected, simple: { ...sale, orders: 99 } } },
      /simple route sells exactly 100/,
    ],
    [
      'a duplicate that only the index stopped',
      { protected: { ...good.protected, locked: { ...sale, indexHits: 1 } } },
      /never has to reject/,
    ],
    [
      'an unexpected HTTP status',
      { protected: { ...good.protected, locked: { ...sale, answers: { 500: 1 } } } },
      /HTTP statuses/,
    ],
    [
      'a gate that lets too many in when the database has no safety nets',
      { unprotected: { ...good.unprotected, queued: { ...sale, oversold: 1 } } },
      /off, the queued route sells exactly 100/,
    ],
    [
      'an order that was accepted and lost',
      { protected: { ...good.protected, queued: { ...sale, orders: 99 } } },
      /on, the queued route sells exactly 100/,
    ],
    ['a gate that is no faster', { speed: { ...good.speed, queued: speed } }, /more requests a second/],
    ['a tick that ran twice', { cron: { ...good.cron, runs: 23, doubled: 1 } }, /runs twice/],
    ['a lost tick beside a missed one', { cron: { ...good.cron, runs: 20, missed: 1, lost: 1 } }, /or is reported/],
    ['a node without the task', { cron: { ...good.cron, firedOn: 2 } }, /on every node/],
    ['a takeover before the lease expired', { takeover: { ms: 1_400, ttl: 3_000 } }, /not before/],
    ['a takeover that took too long', { takeover: { ms: 4_001, ttl: 3_000 } }, /at most 1 s later/],
    ['a killed run that was not counted', { killedRun: { ...good.killedRun, attempt: 1 } }, /second attempt/],
    ['a killed run that waited too long', { killedRun: { ...good.killedRun, ms: 20_001 } }, /10 s after its lease/],
  ])('reports %s', (_, change, claim) => {
    expect(brokenClaims({ ...good, ...change })).toEqual([expect.stringMatching(claim)]);
  });
});

describe('Cleanup', () => {
  test('runs each task once, newest first, and then accepts no new ones', async () => {
    const done: number[] = [];
    const cleanup = new Cleanup();
    cleanup.add(() => done.push(1));
    cleanup.add(() => Promise.resolve().then(() => done.push(2)));
    await Promise.all([cleanup.run(), cleanup.run()]);
    expect(done).toEqual([2, 1]);
    expect(() => cleanup.add(() => {})).toThrow('being stopped');
  });
});
