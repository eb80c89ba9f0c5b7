import { afterEach, beforeEach } from '@jest/globals';
import type { Election, ElectionOptions, LockClient } from 'nestjs-redis-lock';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

/** Candidates in one election, and what happened to them. */
export class ElectionFixture extends LockFixture {
  /** The events, in order. */
  history: string[] = [];

  protected constructor() {
    super();
    const unhandled: unknown[] = [];
    const onUnhandled = (reason: unknown): void => void unhandled.push(reason);
    beforeEach(() => {
      this.history = [];
      unhandled.length = 0;
      process.on('unhandledRejection', onUnhandled);
    });
    afterEach(() => {
      process.off('unhandledRejection', onUnhandled);
      if (unhandled.length > 0) throw new AggregateError(unhandled, 'Rejected, and nobody handled it');
    });
  }

  static override use(): ElectionFixture {
    return new ElectionFixture();
  }

  /** A candidate that records what happens to it. */
  candidate(
    name: string,
    client: LockClient = this.client(),
    { onElected, onRevoked, ...options }: Partial<ElectionOptions> = {},
  ): Election {
    return client.elect('scheduler', {
      ...options,
      onElected: (leadership) => {
        this.history.push(`${name} elected`);
        return onElected?.(leadership);
      },
      onRevoked: (reason, leadership) => {
        this.history.push(`${name} ${reason}`);
        return onRevoked?.(reason, leadership);
      },
    });
  }

  async happened(what: string, times = 1): Promise<void> {
    const count = (): number => this.history.filter((each) => each === what).length;
    await waitFor(() => count() >= times).catch(() => {
      throw new Error(`Not ${times} times "${what}": ${this.history.join(', ')}`);
    });
  }

  /** Waits until this many candidates are queued and subscribed. Redis may skip a waiter that isn't subscribed. */
  async queued(count: number): Promise<void> {
    await waitFor(async () => {
      const members = await this.redis.zrange(`${this.redisKey('scheduler')}:queue`, 0, -1);
      const inboxes = members.map((member) => `${this.prefix}:inbox:${member.split('#')[0]}`);
      const seen = (await this.redis.pubsub('NUMSUB', ...inboxes)).filter((each) => Number(each) === 1);
      return members.length === count && seen.length === count;
    });
  }
}
