import { LockUnavailableError } from '../shared/lock.errors.js';
import type { AcquireCommand, JoinCommand, PingReply } from '../store/lock-store.js';
import { MemoryLockStore } from '../store/memory/memory.store.js';

const PROBLEM = "ioredis-mock cannot hold locks; in tests, use store: 'memory' instead";

/** Stands in for an ioredis-mock client: a test app still starts, and each lock fails with the remedy. */
export class IoredisMockStore extends MemoryLockStore {
  override async acquire({ key }: AcquireCommand): Promise<never> {
    throw createError(key);
  }

  override async join({ key }: JoinCommand): Promise<never> {
    throw createError(key);
  }

  override async ping(): Promise<PingReply> {
    return { roundTripMs: undefined, problems: this.problems() };
  }

  override problems(): PingReply['problems'] {
    return [{ reason: 'refusing', message: `${PROBLEM}.` }];
  }
}

function createError(key: string): LockUnavailableError {
  return new LockUnavailableError(key, PROBLEM, { mayHaveRun: false, retryable: false });
}
