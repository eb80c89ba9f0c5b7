import { leaseNow } from '../../../libs/redis-lock/src/store/memory/lease-clock.js';
import { MemoryLockStore } from 'nestjs-redis-lock';
import type { LockStore } from 'nestjs-redis-lock/store';
import type { MemoryHolds } from '../../../libs/redis-lock/src/store/memory/memory-holds.js';
import type { MemoryQueues } from '../../../libs/redis-lock/src/store/memory/memory-queue.js';
import type { MemoryShares, SharedLock } from '../../../libs/redis-lock/src/store/memory/memory-shares.js';
import { KEYS } from './kinds.js';
import { World } from './world.js';

/** One store in memory for all clients. */
export class MemoryWorld extends World {
  private readonly holds: MemoryHolds;
  private readonly queues: MemoryQueues;
  private readonly shares: MemoryShares;
  private readonly sharers: Map<string, SharedLock>;
  private readonly sharedQueues: MemoryQueues;

  /** @param store a MemoryLockStore, or one of the test stores that are built around one. */
  constructor(private readonly store: LockStore = new MemoryLockStore()) {
    super();
    // To meddle, an administrator reaches into the store.
    const memory = (Reflect.get(store, 'sound') as LockStore | undefined) ?? store;
    this.holds = Reflect.get(memory, 'holds') as MemoryHolds;
    this.queues = Reflect.get(memory, 'queues') as MemoryQueues;
    this.shares = Reflect.get(memory, 'shares') as MemoryShares;
    this.sharers = Reflect.get(this.shares, 'locks') as typeof this.sharers;
    this.sharedQueues = this.shares.queues;
  }

  override async expire(key: string): Promise<number[]> {
    const lock = this.sharers.get(key);
    const sharers = [...(lock?.holders.values() ?? [])];
    for (const sharer of sharers) {
      // A grant that ends unconfirmed would cost the other callers of its client their places.
      Object.assign(sharer, { expiresAt: leaseNow() + 1, confirmed: true });
      lock?.byExpiry.set(sharer, sharer.expiresAt);
    }
    const hold = this.holds.find(key);
    if (hold) this.holds.put(key, { member: hold.member, token: hold.token, expiresAt: leaseNow() + 1 });
    return tokensOf([...sharers, ...(hold ? [hold] : [])]);
  }

  override async deleteLock(key: string): Promise<number[]> {
    const hold = this.holds.find(key);
    const sharers = this.sharers.get(key)?.holders.values() ?? [];
    this.holds.remove(key);
    this.sharers.delete(key);
    return tokensOf([...sharers, ...(hold ? [hold] : [])]);
  }

  override async deleteQueue(key: string): Promise<void> {
    for (const queues of [this.queues, this.sharedQueues]) while (queues.size(key) > 0) queues.shift(key);
  }

  override breakConnections(): undefined {}

  override async flushScripts(): Promise<void> {}

  override async left(): Promise<string[]> {
    return KEYS.flatMap((key) => {
      const holder = this.holds.find(key);
      const { permits } = this.shares.holders(key);
      const waiting = this.queues.size(key) + this.sharedQueues.size(key);
      return [
        ...(holder ? [`a lock of ${holder.member ?? 'minHold'} for ${key}`] : []),
        ...(permits > 0 ? [`${permits} permits for ${key}`] : []),
        ...(waiting > 0 ? [`${waiting} in the queue for ${key}`] : []),
      ];
    });
  }

  protected override connect(): { store: LockStore; close(): Promise<void> } {
    return { store: this.store, close: async () => undefined };
  }

  protected override async end(): Promise<void> {
    await this.store.close();
  }
}

function tokensOf(holders: readonly { readonly member?: string | undefined; readonly token: number }[]): number[] {
  return holders.filter(({ member }) => member !== undefined).map(({ token }) => token);
}
