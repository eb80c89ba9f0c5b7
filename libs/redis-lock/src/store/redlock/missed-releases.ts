import type { LockUnavailableError } from '../../shared/lock.errors.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { releaseScript } from './scripts/release.js';

/** How many releases are kept for each server. The earliest matter, since an unreachable server grants no new locks. */
const MAX_PER_SERVER = 1_000;

/** One call of the release script. It's safe to repeat at any time, because a member's name is never used again. */
export interface ReleaseCall {
  readonly key: string;
  readonly keys: readonly string[];
  readonly args: readonly [member: string, token: string, minHoldMs: string];
}

/**
 * The releases that servers have missed while they were unreachable. Without them, a server would keep those locks
 * until their leases end, and one more failure could leave a free key without a majority.
 */
export class MissedReleases {
  private readonly byServer = new Map<RedisConnection, (() => unknown)[]>();

  add(server: RedisConnection, call: ReleaseCall, { retryable }: LockUnavailableError): void {
    if (!retryable) return;
    this.defer(server, async () =>
      server
        .run(releaseScript, call.key, call.keys, call.args)
        .catch((error: LockUnavailableError) => this.add(server, call, error)),
    );
  }

  /** Calls `send` when the server is ready again, before any new command. */
  defer(server: RedisConnection, send: () => unknown): void {
    const missed = this.byServer.get(server) ?? [];
    if (missed.length < MAX_PER_SERVER) missed.push(send);
    this.byServer.set(server, missed);
  }

  /** Call this when a server is ready again. */
  resend(server: RedisConnection): void {
    const missed = this.byServer.get(server) ?? [];
    this.byServer.delete(server);
    for (const send of missed) send();
  }
}
