import assert from 'node:assert/strict';
import { GRANT_CONFIRM_MS, type LockAnswers } from '../../store/lock-store.js';
import { expectAcquired, LEASE, SHORT, type StoreHarness, type Checks } from './store-harness.js';
import { sleep } from '../../shared/time.js';
import { until } from './polling.js';

/** Texts that must come back unchanged. */
const TEXTS = ['{"id":7}', '', ' ', '"€ 中文 😀"', 'a\0b', '\r\n', '7', 'x'.repeat(100_000)];

function resultsOf({ store }: StoreHarness): LockAnswers {
  return store.answers ?? assert.fail('this store does not store results');
}

async function read(harness: StoreHarness): Promise<string | undefined> {
  return resultsOf(harness).read(harness.key);
}

async function keep(
  harness: StoreHarness,
  member: string,
  token: number,
  result: string,
  keepMs = LEASE,
): Promise<boolean> {
  return resultsOf(harness).keep({ key: harness.key, member, token, answer: result, keepMs });
}

/** Checks of stored results, which the port calls `answers`. */
export const resultChecks: Checks = {
  'stores the result of the owner, and keeps it after the release': async (harness) => {
    assert.equal(await read(harness), undefined);
    const { token } = expectAcquired(await harness.acquire('a#1'));
    assert.equal(await read(harness), undefined, 'acquiring stores no result');
    assert.equal(await keep(harness, 'a#1', token, 'done'), true);
    assert.equal(await read(harness), 'done');
    await harness.free('a#1');
    assert.equal(await read(harness), 'done');
    assert.ok(await harness.isFree(), 'a stored result does not lock the key');
    expectAcquired(await harness.acquire('b#1'));
    assert.equal(await read(harness), 'done');
    assert.equal(await read(harness.withNewKey()), undefined, 'each key has its own result');
  },

  'stores a result unchanged, replacing the previous one': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1'));
    for (const text of TEXTS) {
      assert.equal(await keep(harness, 'a#1', token, text), true);
      assert.equal(await read(harness), text);
    }
  },

  'stores no result for a member that does not own the lock': async (harness) => {
    assert.equal(await keep(harness, 'a#1', 1, 'of nobody'), false);
    const { token } = expectAcquired(await harness.acquire('a#1'));
    await keep(harness, 'a#1', token, 'done');
    assert.equal(await keep(harness, 'b#1', token, 'of another'), false);
    await harness.free('a#1');
    assert.equal(await keep(harness, 'a#1', token, 'after the release'), false);
    expectAcquired(await harness.acquire('b#1'));
    assert.equal(await keep(harness, 'a#1', token, 'under the lock of another'), false);
    assert.equal(await read(harness), 'done');
  },

  'stores no result under an old token of the same member': async (harness) => {
    const { token: old } = expectAcquired(await harness.acquire('a#1'));
    await harness.free('a#1');
    const { token } = expectAcquired(await harness.acquire('a#1'));
    assert.equal(await keep(harness, 'a#1', old, 'late'), false);
    assert.equal(await read(harness), undefined);
    assert.equal(await keep(harness, 'a#1', token, 'in time'), true);
  },

  'stores no result after the lease has ended': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1', { leaseMs: SHORT }));
    await harness.untilFree();
    assert.equal(await keep(harness, 'a#1', token, 'late'), false);
    assert.equal(await read(harness), undefined);
  },

  'expires a result after keepMs, counted from the latest write': async (harness) => {
    const { token } = expectAcquired(await harness.acquire('a#1'));
    await keep(harness, 'a#1', token, 'short', SHORT);
    await until('the result has expired', async () => (await read(harness)) === undefined);
    await keep(harness, 'a#1', token, 'short', SHORT);
    await keep(harness, 'a#1', token, 'long');
    const other = harness.withNewKey();
    const { token: theirs } = expectAcquired(await other.acquire('b#1'));
    await keep(other, 'b#1', theirs, 'short', 2 * SHORT);
    await until('a later result has expired', async () => (await read(other)) === undefined);
    assert.equal(await read(harness), 'long');
  },
};

/** For stores with a queue. */
export const resultQueueChecks: Checks = {
  'stores no result under an expired grant': async (harness, client) => {
    const member = client.member();
    const token = await harness.grantTo(member);
    await sleep(GRANT_CONFIRM_MS + 100);
    assert.equal(await keep(harness, member, token, 'late'), false);
    assert.equal(await read(harness), undefined);
  },
};
