import { getEventListeners } from 'node:events';
import { expect, jest, test } from '@jest/globals';
import { createLockClient } from '../../create-lock-client.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { coreOf } from '../core-of.js';

test("a call that is aborted during its first read doesn't wait for the reply", async () => {
  await using locks = createLockClient({ store: 'memory', commandTimeout: '10m' });
  const controller = new AbortController();
  let reply!: (text: undefined) => void;
  jest
    .spyOn(coreOf(locks).deps.store.answers!, 'read')
    .mockReturnValueOnce(new Promise((resolve) => (reply = resolve)));
  const call = locks.idempotent('a', () => 1, { signal: controller.signal });
  controller.abort();
  await expect(call).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
  reply(undefined);
}, 5_000);

test('a call leaves no listener on its signal', async () => {
  await using locks = createLockClient({ store: 'memory' });
  const { signal } = new AbortController();
  await locks.idempotent('a', () => 1, { signal });
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('a call whose client closes during its first read is told of the shutdown', async () => {
  const locks = createLockClient({ store: 'memory' });
  let fail!: (error: Error) => void;
  jest
    .spyOn(coreOf(locks).deps.store.answers!, 'read')
    .mockReturnValueOnce(new Promise((_, reject) => (fail = reject)));
  const call = locks.idempotent('a', () => 1, { wait: 100 });
  await locks.close();
  fail(new LockUnavailableError('a', 'the client was closed', { retryable: false }));
  await expect(call).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
});

test('so is a call whose client closes during its read under the lock', async () => {
  const locks = createLockClient({ store: 'memory', shutdown: { drain: 0 }, logger: { warn: () => undefined } });
  const closed = new LockUnavailableError('a', 'the client was closed', { retryable: false });
  jest
    .spyOn(coreOf(locks).deps.store.answers!, 'read')
    .mockResolvedValueOnce(undefined)
    .mockImplementationOnce(async () => locks.close().then(async () => Promise.reject(closed)));
  await expect(locks.idempotent('a', () => 1, { wait: 100 })).rejects.toMatchObject({ code: 'LOCK_SHUTDOWN' });
});
