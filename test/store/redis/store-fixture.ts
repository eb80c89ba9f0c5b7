import type { RedisConnectionSource } from 'nestjs-redis-lock';
import type { AcquireReply, Share } from 'nestjs-redis-lock/store';
import { Warnings } from '../../../libs/redis-lock/src/shared/warnings.js';
import { RedisLockStore } from '../../../libs/redis-lock/src/store/redis/redis.store.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';

export const MINUTE = 60_000;

interface MemberOptions {
  share?: Share | undefined;
  by?: RedisLockStore;
}

/** Stores on a private Redis, used without a client, which would renew and release its locks. */
export class StoreFixture extends LockFixture {
  private own: RedisLockStore | undefined;

  static override use(): StoreFixture {
    return new StoreFixture();
  }

  /** The store that is used unless a call names another. */
  get store(): RedisLockStore {
    return (this.own ??= this.open());
  }

  open(connection: RedisConnectionSource = this.url): RedisLockStore {
    const warnings = new Warnings({ warn: (message: string) => this.warnings.push(message) });
    const store = new RedisLockStore({ connection, prefix: this.prefix, commandTimeoutMs: 10_000, warnings });
    this.closeLater(async () => store.close());
    return store;
  }

  async acquire(
    member = 'm#1',
    { key = 'k', leaseMs = MINUTE, withinMs = 10_000, by = this.store } = {},
  ): Promise<number> {
    const reply = await by.acquire({ key, member, leaseMs, withinMs });
    if (reply.status !== 'acquired') throw new Error(`Not acquired, but held by ${reply.holder}`);
    return reply.token;
  }

  async renew(token: number, leaseMs: number, { member = 'm#1', key = 'k', by = this.store } = {}): Promise<string> {
    const [reply] = by.renew([{ key, member, token, leaseMs }]);
    return (await reply)?.status ?? 'no answer';
  }

  async release(token: number, { member = 'm#1', key = 'k', minHoldMs = 0, by = this.store } = {}): Promise<string> {
    return (await by.release({ key, member, token, minHoldMs })).status;
  }

  /** Takes `k`, or queues as `<member>!`, which gets its grant without listening. */
  async acquireOrQueue(member: string, { share, by = this.store }: MemberOptions = {}): Promise<AcquireReply> {
    return by.acquire({ key: 'k', member, share, leaseMs: MINUTE, withinMs: 10_000, queue: { unseen: true } });
  }

  /** Gives up a member's hold on `k`, and its place in the queue. */
  async leave(member: string, { share, by = this.store }: MemberOptions = {}): Promise<string> {
    return (await by.release({ key: 'k', member, share, minHoldMs: 0 })).status;
  }

  /** The members that hold `k`, sorted by name. */
  async holders(): Promise<string[]> {
    return (await this.store.admin.describe('k')).holders.map(({ member }) => member).sort();
  }

  override async clear(): Promise<void> {
    this.own = undefined;
    await super.clear();
  }
}
