import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { createLockClient } from '../../create-lock-client.js';
import { NO_INBOX, type AcquireCommand, type AcquireReply, type GrantInbox } from '../../store/lock-store.js';
import { MemoryLockStore } from '../../store/memory/memory.store.js';
import { LockTimeoutError, LockUnavailableError } from '../../shared/lock.errors.js';
import { setTimeoutAfterIo } from '../../shared/timeout.js';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

/** Can't send its commands, and reports that when their time limit expires. */
class UnreachableStore extends MemoryLockStore {
  override async acquire({ key, withinMs }: { key: string; withinMs: number }): Promise<AcquireReply> {
    await Promise.resolve();
    const reason = new LockUnavailableError(key, 'no response from 10.0.0.5');
    return new Promise((_, reject) => setTimeoutAfterIo(() => reject(reason), withinMs));
  }
}

test('A caller gets the cause that an unreachable store reports at the last moment', async () => {
  const client = createLockClient({ store: new UnreachableStore(), commandTimeout: 300 });
  const refused = client.acquire('order', { wait: 0 }).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(4 * 300);
  expect(await refused).toMatchObject({ what: 'no response from 10.0.0.5' });
  await client.close();
});

test('A single attempt gives up within four command timeouts if a background release ahead of it hangs', async () => {
  const store = new MemoryLockStore();
  const client = createLockClient({ store, commandTimeout: 300, release: 'background', shutdown: { drain: 0 } });
  const never = async (): Promise<never> => new Promise(() => undefined);
  const ran = client.run('order', () => Object.assign(store, { acquire: never, release: never }));
  await jest.advanceTimersByTimeAsync(1);
  await ran;
  const started = Date.now();
  const refused = client.acquire('order', { wait: 0 }).catch((error: unknown) => ({ error, ms: Date.now() - started }));
  await jest.advanceTimersByTimeAsync(6 * 300);
  const { error, ms } = (await refused) as { error: unknown; ms: number };
  expect(error).toBeInstanceOf(LockUnavailableError);
  expect(ms).toBeLessThanOrEqual(4 * 300);
  await Promise.all([client.close(), jest.advanceTimersByTimeAsync(2 * 300)]);
});

/** Delivers no grants, and replies slowly. */
class SlowStore extends MemoryLockStore {
  replyDelayMs = 0;

  override async acquire(command: AcquireCommand): Promise<AcquireReply> {
    if (this.replyDelayMs > 0) await new Promise((resolve) => setTimeout(resolve, this.replyDelayMs));
    return super.acquire(command);
  }

  override grants(): GrantInbox {
    return NO_INBOX;
  }
}

test('A caller that waited locally gets a timeout, not an unreachable store, if its wait ends during its first attempt', async () => {
  const store = new SlowStore();
  const client = createLockClient({ store });
  const lock = await client.acquire('order', { minHold: 1 });
  const waiting = client.acquire('order', { wait: 100 }).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(90);
  store.replyDelayMs = 50;
  await lock.release();
  await jest.advanceTimersByTimeAsync(60);
  expect(await waiting).toBeInstanceOf(LockTimeoutError);
  await client.close();
});

test('A caller that has left frees the key if its attempt runs after its release, and loses its reply', async () => {
  const store = new MemoryLockStore();
  const acquire = store.acquire.bind(store);
  jest.spyOn(store, 'acquire').mockImplementationOnce(async (command) => {
    const { key, member, leaseMs, withinMs } = command;
    command.stillWanted?.();
    await new Promise((resolve) => setTimeout(resolve, 100));
    await acquire({ key, member, leaseMs, withinMs });
    throw new LockUnavailableError(key, 'the reply was lost');
  });
  const client = createLockClient({ store });
  const left = client.acquire('order', { wait: '50ms' }).catch(() => 'left');
  await jest.advanceTimersByTimeAsync(200);
  expect([await left, await store.inspect('order')]).toEqual(['left', { status: 'free' }]);
  await client.close();
});

test('A caller ignores a late reply that gives it the lock, once a retry has found a later holder', async () => {
  const store = new MemoryLockStore();
  const [client, other] = [createLockClient({ store, commandTimeout: 300 }), createLockClient({ store })];
  const acquire = store.acquire.bind(store);
  jest.spyOn(store, 'acquire').mockImplementationOnce(async (command) => {
    const reply = await acquire(command);
    return new Promise((resolve) => setTimeout(resolve, 1_000, reply));
  });
  const work = jest.fn();
  const running = client.run('order', work);
  await store.release({ key: 'order', member: (await other.inspect('order')).holders[0]?.member ?? '', minHoldMs: 0 });
  const theirs = await other.acquire('order');
  await jest.advanceTimersByTimeAsync(2_000);
  expect(work).not.toHaveBeenCalled();
  await Promise.all([theirs.release(), running, jest.advanceTimersByTimeAsync(100)]);
  await Promise.all([client.close(), other.close()]);
});

test("A nested call for a permit that its holder doesn't await is not retried after its wait", async () => {
  const store = new MemoryLockStore();
  const client = createLockClient({ store, commandTimeout: 300, logger: { warn: () => undefined } });
  const pool = client.semaphore('exports', { permits: 3 });
  const acquire = jest.spyOn(store, 'acquire');
  let failedAt: number | undefined;
  const started = Date.now();
  const outer = pool.run(async () => {
    acquire.mockReturnValue(new Promise(() => undefined));
    pool.run(() => undefined, { wait: '40ms' }).catch(() => (failedAt = Date.now() - started));
    await new Promise((resolve) => setTimeout(resolve, 2_000));
  });
  await Promise.all([outer, jest.advanceTimersByTimeAsync(2_000)]);
  expect(failedAt).toBeLessThan(310);
  await client.close();
});

test('A nested call for a permit retries a refusal only once, however short its wait is', async () => {
  const store = new MemoryLockStore();
  const client = createLockClient({ store, logger: { warn: () => undefined } });
  const pool = client.semaphore('exports', { permits: 3 });
  const acquire = jest.spyOn(store, 'acquire');
  const outer = pool.run(async () => {
    acquire.mockClear().mockRejectedValue(new LockUnavailableError('exports', 'it is full', { mayHaveRun: false }));
    const inner = pool.run(() => 'ran', { wait: '2s' });
    await new Promise((resolve) => setTimeout(resolve, 50));
    return inner;
  });
  const [result] = await Promise.all([outer, jest.advanceTimersByTimeAsync(3_000)]);
  expect([result, acquire.mock.calls.length]).toEqual(['ran', 2]);
  await client.close();
});
