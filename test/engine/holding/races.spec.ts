import { afterEach, describe, expect, test } from '@jest/globals';
import {
  createLockClient,
  currentLock,
  Locked,
  LockUnavailableError,
  MemoryLockStore,
  type LockClient,
  type LockClientOptions,
  type LockHandle,
} from 'nestjs-redis-lock';
import type { RenewReply } from 'nestjs-redis-lock/store';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { deferred, waitFor } from '../../support/time/wait-for.js';

/** A memory store that can hold back its replies. */
class StallingStore extends MemoryLockStore {
  silent = false;

  override renew(commands: Parameters<MemoryLockStore['renew']>[0]): Promise<RenewReply>[] {
    if (!this.silent) return super.renew(commands);
    return commands.map(async ({ key }) => {
      await Promise.resolve();
      throw new LockUnavailableError(key, 'the store is silent');
    });
  }

  override async acquire(command: Parameters<MemoryLockStore['acquire']>[0]): ReturnType<MemoryLockStore['acquire']> {
    if (this.silent) throw new LockUnavailableError(command.key, 'the store is silent', { mayHaveRun: false });
    return super.acquire(command);
  }
}

describe('Races between callers', () => {
  const clients: LockClient[] = [];
  const open = (options: Partial<LockClientOptions> = {}): LockClient => {
    const client = createLockClient({ store: 'memory', logger: { warn: () => undefined }, ...options });
    clients.push(client);
    return client;
  };

  afterEach(async () => {
    await Promise.all(clients.splice(0).map(async (client) => client.close()));
  });

  test.each([{ renew: false }, { renew: true, minHold: '1m' as const }])(
    'a nested call that sends a command while the outer work ends runs under a held lock: %o',
    async (options) => {
      const store = new MemoryLockStore();
      const [locks, others] = [open({ store }), open({ store })];
      for (let hops = 0; hops < 20; hops++) {
        const key = `key-${hops}`;
        let nested: Promise<unknown> | undefined;
        const body = async (lock: LockHandle): Promise<void> => {
          expect(lock.held).toBe(true);
          expect(await others.tryAcquire(key)).toBeNull();
        };
        const outer = async (): Promise<void> => {
          nested = locks.run(key, body, { minHold: options.minHold ?? 0 });
          for (let hop = 0; hop < hops; hop++) await Promise.resolve();
        };
        await locks.run(key, outer, { renew: options.renew });
        await nested;
      }
    },
  );

  test('a handle does not pass the scopes of the acquiring request to another request that runs in it', async () => {
    const locks = open();
    const handle = deferred<LockHandle>();
    const leave = deferred();
    const first = locks.run('b', async () => {
      handle.resolve(await locks.acquire('leader'));
      await leave.promise;
    });
    const leader = await handle.promise;
    expect(await leader.run(async () => locks.tryRun('b', () => 'inside'))).toEqual({ ran: false, reason: 'busy' });
    leave.resolve();
    await first;
    await leader.release();
  });

  test('work that a handle runs inside another lock can re-enter both locks', async () => {
    const locks = open();
    const handle = await locks.acquire('a');
    const inner = async (): Promise<string[]> => [currentLock('a').key, currentLock('b').key];
    const entered = await locks.run('b', async () => handle.run(async () => locks.run('b', inner, { wait: 0 })));
    expect(entered).toEqual(['a', 'b']);
    await handle.release();
  });

  test("a listener for a release does not re-enter the caller's other locks", async () => {
    const client = open({ store: new MemoryLockStore() });
    const attempt = new Promise((resolve) => {
      client.events.once('released', () => resolve(client.tryRun('order', () => undefined)));
    });
    await client.run('order', async () => {
      await client.run('stock', () => undefined);
      expect(await attempt).toMatchObject({ ran: false });
    });
  });

  test('releasing a lock in the listener for its failed renewal causes no unhandled rejection', async () => {
    const store = new StallingStore();
    const locks = open({ store });
    const [first, second] = [await locks.acquire('a', { ttl: '2s' }), await locks.acquire('b', { ttl: '2s' })];
    let failures = 0;
    locks.events.on('renewalFailed', () => {
      failures++;
      void first.release();
      void second.release();
    });
    store.silent = true;
    await waitFor(() => failures > 0);
    // An unhandled rejection fails the test by itself.
    expect(await Promise.all([first.release(), second.release()])).toEqual(['released', 'released']);
  });

  test('a caller behind one that waits for an unreachable store gets unavailable, not busy', async () => {
    const store = new StallingStore();
    const locks = open({ store });
    store.silent = true;
    const stop = new AbortController();
    const waiting = locks.acquire('a', { wait: Infinity, signal: stop.signal }).catch((error: unknown) => error);
    const tryLock = async (): Promise<unknown> => locks.tryRun('a', () => 1).catch((error: unknown) => error);
    await waitFor(async () => (await tryLock()) instanceof LockUnavailableError);
    expect(await tryLock()).toBeInstanceOf(LockUnavailableError);
    stop.abort();
    await waiting;
  });

  test("a nested call with another ttl restarts the outer lock's fixed lease with the outer ttl", async () => {
    const locks = open();
    const lock = await locks.acquire('a', { renew: false, ttl: '2s' });
    await lock.run(async () => locks.run('a', () => expect(lock.remaining).toBeLessThanOrEqual(2_000), { ttl: '1h' }));
    expect(lock.remaining).toBeGreaterThan(0);
    await lock.release();
  });

  test('with enabled: false, parallel calls in one scope run without waiting', async () => {
    const locks = open({ enabled: false });
    const together = deferred();
    let inside = 0;
    const work = async (): Promise<void> => {
      if (++inside === 2) together.resolve();
      await together.promise;
    };
    const both = async (): Promise<unknown> =>
      Promise.all([locks.run('a', work, { wait: 0 }), locks.run('a', work, { wait: 0 })]);
    await locks.run('a', both);
    expect(inside).toBe(2);
  });

  test('a logger that throws does not prevent the loss of a lock or the abort of its signal', async () => {
    const logger = {
      warn: (): never => {
        throw new Error('no disk');
      },
    };
    const locks = open({ logger });
    const lock = await locks.acquire('a', { maxHold: 50 });
    await waitFor(() => lock.signal.aborted);
    expect(await lock.release()).toBe('lost');
  });

  test('extend rejects if the handle is released meanwhile', async () => {
    const locks = open();
    const lock = await locks.acquire('a');
    const extended = lock.extend('1m');
    await lock.release();
    await expect(extended).rejects.toMatchObject({ code: expect.stringMatching(/LOCK_ARGUMENT|LOCK_LOST/) });
  });

  test('an override whose decorator is below another decorator takes only its own lock', async () => {
    const Wrap: MethodDecorator = (_, __, descriptor: PropertyDescriptor) => {
      const original = descriptor.value as (...args: unknown[]) => unknown;
      descriptor.value = function (this: unknown, ...args: unknown[]) {
        return original.apply(this, args);
      };
    };
    class Base {
      @Locked('base')
      async work(): Promise<string[]> {
        return [currentLock().key];
      }
    }
    class Derived extends Base {
      @Wrap
      @Locked('derived')
      override async work(): Promise<string[]> {
        return [currentLock().key, ...this.others()];
      }

      others(): string[] {
        try {
          return [currentLock('base').key];
        } catch {
          return [];
        }
      }
    }
    expect(await attachLocks(new Derived(), open()).work()).toEqual(['derived']);
  });
});
