import assert from 'node:assert/strict';
import type { PingReply } from '../../store/lock-store.js';
import type { StoreHarness } from './store-harness.js';
import type { Checks } from './checks.js';

/** What the store says about itself while nothing is wrong. */
export const healthChecks: Checks = {
  'answers a ping with the time that it took, and has no problems': async (bench) => {
    const { roundTripMs = -1, problems } = await ping(bench);
    assert.ok(roundTripMs >= 0 && roundTripMs <= LIMIT_MS, `the round trip took ${roundTripMs} ms`);
    assert.deepEqual(problems, []);
    assert.deepEqual(bench.store.problems?.(), [], 'it has found none without asking either');
  },

  'changes no lock when it is pinged': async (bench) => {
    await bench.acquire('a#1');
    const before = await bench.store.inspect(bench.key);
    await ping(bench);
    const after = await bench.store.inspect(bench.key);
    assert.ok(before.status === 'held' && after.status === 'held', 'the lock is still held');
    assert.deepEqual([after.holder, after.token], [before.holder, before.token]);
  },
};

const LIMIT_MS = 10_000;

async function ping({ store }: StoreHarness): Promise<PingReply> {
  return (await store.ping?.(LIMIT_MS)) ?? assert.fail('this store has no ping');
}
