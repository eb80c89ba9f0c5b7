import assert from 'node:assert/strict';
import { GRANT_CONFIRM_MS, type LockAnswers } from '../../store/lock-store.js';
import { expectAcquired, LEASE, SHORT, type StoreHarness } from './store-harness.js';
import type { Checks } from './checks.js';
import { sleep, until } from './polling.js';

/** Texts that must come back unchanged. */
const TEXTS = ['{"id":7}', '', ' ', '"€ 中文 😀"', 'a\0b', '\r\n', '7', 'x'.repeat(100_000)];

function resultsOf({ store }: StoreHarness): LockAnswers {
  return store.answers ?? assert.fail('this store keeps no answers');
}

async function read(bench: StoreHarness): Promise<string | undefined> {
  return resultsOf(bench).read(bench.key);
}

async function keep(
  bench: StoreHarness,
  member: string,
  token: number,
  answer: string,
  keepMs = LEASE,
): Promise<boolean> {
  return resultsOf(bench).keep({ key: bench.key, member, token, answer, keepMs });
}

/** Stored results. */
export const resultChecks: Checks = {
  'keeps the answer of the owner, also when the lock is free again': async (bench) => {
    assert.equal(await read(bench), undefined);
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.equal(await read(bench), undefined, 'a lock is no answer');
    assert.equal(await keep(bench, 'a#1', token, 'done'), true);
    assert.equal(await read(bench), 'done');
    await bench.free('a#1');
    assert.equal(await read(bench), 'done');
    assert.ok(await bench.isFree(), 'an answer is no lock');
    expectAcquired(await bench.acquire('b#1'));
    assert.equal(await read(bench), 'done');
    assert.equal(await read(bench.withNewKey()), undefined, 'each key has its own');
  },

  'keeps an answer as it is, in place of the one before': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    for (const text of TEXTS) {
      assert.equal(await keep(bench, 'a#1', token, text), true);
      assert.equal(await read(bench), text);
    }
  },

  'keeps no answer of a member that does not own the lock': async (bench) => {
    assert.equal(await keep(bench, 'a#1', 1, 'of nobody'), false);
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await keep(bench, 'a#1', token, 'done');
    assert.equal(await keep(bench, 'b#1', token, 'of another'), false);
    await bench.free('a#1');
    assert.equal(await keep(bench, 'a#1', token, 'after the release'), false);
    expectAcquired(await bench.acquire('b#1'));
    assert.equal(await keep(bench, 'a#1', token, 'under the lock of another'), false);
    assert.equal(await read(bench), 'done');
  },

  'keeps no answer under an old token of the same member': async (bench) => {
    const { token: old } = expectAcquired(await bench.acquire('a#1'));
    await bench.free('a#1');
    const { token } = expectAcquired(await bench.acquire('a#1'));
    assert.equal(await keep(bench, 'a#1', old, 'late'), false);
    assert.equal(await read(bench), undefined);
    assert.equal(await keep(bench, 'a#1', token, 'in time'), true);
  },

  'keeps no answer under a lease that has ended': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1', { leaseMs: SHORT }));
    await bench.untilFree();
    assert.equal(await keep(bench, 'a#1', token, 'late'), false);
    assert.equal(await read(bench), undefined);
  },

  'forgets an answer when its time is over, which begins anew with each': async (bench) => {
    const { token } = expectAcquired(await bench.acquire('a#1'));
    await keep(bench, 'a#1', token, 'short', SHORT);
    await until('the answer is forgotten', async () => (await read(bench)) === undefined);
    await keep(bench, 'a#1', token, 'short', SHORT);
    await keep(bench, 'a#1', token, 'long');
    const other = bench.withNewKey();
    const { token: theirs } = expectAcquired(await other.acquire('b#1'));
    await keep(other, 'b#1', theirs, 'short', 2 * SHORT);
    await until('a later one is forgotten', async () => (await read(other)) === undefined);
    assert.equal(await read(bench), 'long');
  },
};

/** For stores with a queue. */
export const resultQueueChecks: Checks = {
  'keeps no answer under a grant that is void': async (bench, client) => {
    const member = client.member();
    const token = await bench.grantTo(member);
    await sleep(GRANT_CONFIRM_MS + 100);
    assert.equal(await keep(bench, member, token, 'late'), false);
    assert.equal(await read(bench), undefined);
  },
};
