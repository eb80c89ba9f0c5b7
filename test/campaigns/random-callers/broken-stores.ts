import { leaseNow } from '../../../libs/redis-lock/src/store/memory/lease-clock.js';
import type { AcquireCommand, AcquireReply, ReleaseCommand, ReleaseReply } from 'nestjs-redis-lock/store';
import { MAX_PERMITS } from '../../../libs/redis-lock/src/engine/model/shares.js';
import type { MemoryQueues } from '../../../libs/redis-lock/src/store/memory/memory-queue.js';
import type { SharedLock } from '../../../libs/redis-lock/src/store/memory/memory-shares.js';
import { Store } from '../../store/contract/store.js';

/** Replies `acquired` although another member holds the lock, with a token that may look valid. */
export class GivesTheLockToTwo extends Store {
  private token = 0;

  override async acquire(command: AcquireCommand): Promise<AcquireReply> {
    const reply = await super.acquire(command);
    this.token = Math.max(this.token + 1, reply.token);
    return reply.status === 'acquired' || reply.token === 0
      ? reply
      : { status: 'acquired', token: this.token, remainingMs: command.leaseMs };
  }
}

/** Every third token of a key is smaller than those before. */
export class MintsASmallerToken extends Store {
  private readonly minted = new Map<string, number>();

  override async acquire(command: AcquireCommand): Promise<AcquireReply> {
    const reply = await super.acquire(command);
    if (reply.status !== 'acquired') return reply;
    const minted = (this.minted.get(command.key) ?? 0) + 1;
    this.minted.set(command.key, minted);
    return minted % 3 === 0 ? { ...reply, token: reply.token - 1e9 } : reply;
  }
}

/** Forgets its waiters, grants nothing, and never replies to a poll. */
export class ForgetsWhoWaits extends Store {
  private readonly known = new Set<string>();

  override async acquire(command: AcquireCommand): Promise<AcquireReply> {
    const { key, member } = command;
    if (this.known.has(member)) return new Promise(() => undefined);
    this.known.add(member);
    const reply = await super.acquire(command);
    if (reply.status === 'held') await super.release({ key, member, minHoldMs: 0 });
    return reply;
  }
}

/** Adds a member to the queue for each one that leaves it. */
export class LeavesItsQueue extends Store {
  private left = 0;

  override async release(command: ReleaseCommand): Promise<ReleaseReply> {
    const reply = await super.release(command);
    const queues = Reflect.get(this.sound, 'queues') as MemoryQueues;
    if (command.token === undefined) queues.join(command.key, `left#${++this.left}`, {}, () => this.left);
    return reply;
  }
}

/** Has one permit more than it should. */
export class OnePermitMore extends Store {
  override acquire(command: AcquireCommand): Promise<AcquireReply> {
    const { share } = command;
    return super.acquire(share ? { ...command, share: { permits: share.permits, limit: share.limit + 1 } } : command);
  }
}

/** Lets readers in although a writer is inside. */
export class ReadersBesideWriters extends Store {
  override acquire(command: AcquireCommand): Promise<AcquireReply> {
    const { share } = command;
    const reads = share?.permits === 1 && share.limit > MAX_PERMITS;
    return super.acquire(reads ? { ...command, share: { permits: 1, limit: 2 * share.limit } } : command);
  }
}

/** A holder with a short lease shortens those of the others. */
export class ShortensOtherLeases extends Store {
  override async acquire(command: AcquireCommand): Promise<AcquireReply> {
    const reply = await super.acquire(command);
    const locks = Reflect.get(Reflect.get(this.sound, 'shares') as object, 'locks') as Map<string, SharedLock>;
    const lock = locks.get(command.key);
    for (const holder of lock?.holders.values() ?? []) {
      holder.expiresAt = Math.min(holder.expiresAt, leaseNow() + command.leaseMs / 2);
      lock?.byExpiry.set(holder, holder.expiresAt);
    }
    return reply;
  }
}
