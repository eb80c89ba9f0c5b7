import assert from 'node:assert/strict';
import { SHORT, type StoreHarness } from './store-harness.js';
import type { Checks } from './checks.js';
import { until } from './polling.js';

/** The highest token that has been seen for a name. */
export const fenceChecks: Checks = {
  'remembers the highest token that was seen for a name, and for no other': async (bench) => {
    assert.equal(await raise(bench, 7), 7);
    assert.equal(await raise(bench, 9), 9);
    assert.equal(await raise(bench, 8), 9);
    assert.equal(await raise(bench, 9), 9, 'the same token may come again');
    assert.equal(await raise(bench.withNewKey(), 8), 8);
    assert.equal(await raise(bench, Number.MAX_SAFE_INTEGER), Number.MAX_SAFE_INTEGER);
    assert.equal(await raise(bench, Number.MAX_SAFE_INTEGER - 1), Number.MAX_SAFE_INTEGER);
    assert.ok(await bench.isFree(), 'it is no lock');
  },

  'forgets a token when the time for which it is kept is over': async (bench) => {
    assert.equal(await raise(bench, 9, SHORT), 9);
    await until('the token is forgotten', async () => (await raise(bench, 8, SHORT)) === 8);
  },
};

async function raise({ store, key }: StoreHarness, token: number, keepMs = 60_000): Promise<number> {
  return (await store.raiseFence?.({ key, token, keepMs })) ?? assert.fail('this store has no raiseFence');
}
