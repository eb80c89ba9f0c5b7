import { afterEach, beforeEach, expect, jest } from '@jest/globals';
import {
  createLockClient,
  MemoryLockStore,
  type LockClient,
  type LockClientOptions,
  type LockHandle,
  type LockOptions,
} from 'nestjs-redis-lock/core';
import { advanceUntilSettled } from './no-time.js';
import { ScriptedLink } from './scripted-link.js';

/** Clients of one memory store under Jest's fake timers, so that time passes only when a test advances it. */
export class MemoryFixture {
  store = new MemoryLockStore();
  readonly warnings: string[] = [];
  private readonly clients: LockClient[] = [];

  static use(): MemoryFixture {
    const fixture = new MemoryFixture();
    beforeEach(() => {
      jest.useFakeTimers();
      fixture.store = new MemoryLockStore();
      fixture.warnings.length = 0;
    });
    afterEach(async () => {
      await advanceUntilSettled(Promise.all(fixture.clients.splice(0).map(async (client) => client.close())));
      await fixture.store.close();
      jest.useRealTimers();
    });
    return fixture;
  }

  /** A client, and its link to the store. */
  client(options: Partial<LockClientOptions> = {}): { client: LockClient; link: ScriptedLink } {
    const link = new ScriptedLink(this.store);
    const client = createLockClient({
      store: link,
      shutdown: { drain: 0 },
      logger: { warn: (message) => this.warnings.push(message) },
      ...options,
    });
    this.clients.push(client);
    return { client, link };
  }

  /** Queues one caller for the key per options object, and collects their locks in order. */
  queue(client: LockClient, key: string, callers: readonly LockOptions[]): LockHandle[] {
    const got: LockHandle[] = [];
    for (const options of callers) {
      client.acquire(key, { wait: '1h', ...options }).then(
        (lock) => got.push(lock),
        () => undefined, // the test is over
      );
    }
    return got;
  }

  /** Takes the lock with another client. */
  async heldElsewhere(key: string): Promise<LockHandle> {
    return this.client().client.acquire(key, { ttl: '1h' });
  }

  /** Starts a caller that waits for another client's lock, with its inbox open. */
  async waiting(key: string): Promise<{ theirs: LockHandle; link: ScriptedLink; caller: { value?: LockHandle } }> {
    const theirs = await this.heldElsewhere(key);
    const { client, link } = this.client();
    const caller = outcomeOf(client.acquire(key, { wait: '1h' }));
    await this.pass(10);
    return { theirs, link, caller };
  }

  /** Advances the fake timers, and runs everything that becomes due. */
  async pass(ms: number): Promise<void> {
    await jest.advanceTimersByTimeAsync(ms);
  }

  /** Asserts that the key has no holder and no waiter. */
  async expectFree(key = 'order'): Promise<void> {
    expect(await this.store.inspect(key)).toEqual({ status: 'free' });
  }
}

/** Repeats the same options `count` times. */
export function times(count: number, options: LockOptions = {}): LockOptions[] {
  return Array.from({ length: count }, () => options);
}

/** Returns an object that receives the promise's value or error once it settles. */
export function outcomeOf<T>(promise: Promise<T>): { value?: T; error?: unknown } {
  const outcome: { value?: T; error?: unknown } = {};
  promise.then(
    (value) => (outcome.value = value),
    (error: unknown) => (outcome.error = error),
  );
  return outcome;
}
