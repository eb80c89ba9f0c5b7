import type { LockClient } from 'nestjs-redis-lock';
import type { LockRunner } from '../../libs/redis-lock/src/client/running/lock-runner.js';

/** Exposes the members that a client's published types leave out. */
export function internalsOf(client: LockClient): LockRunner {
  return client as unknown as LockRunner;
}
