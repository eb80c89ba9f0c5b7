import type { LockUnavailableError } from '../../shared/lock.errors.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { releaseScript } from './scripts/release.js';

/** How many commands are kept for each server. The earliest matter, since an unreachable server grants no new locks. */
const MAX_PER_SERVER = 2_000;

/** The rest is for releases, which a burst of failed attempts must not crowd out. */
const MAX_IN_ORDER = 1_000;

/** One call of the release script. It's safe to repeat at any time, because a member's name is never used again. */
export interface ReleaseCall {
  readonly key: string;
  readonly keys: readonly string[];
  readonly args: readonly [member: string, token: string, minHoldMs: string];
}

/**
 * The commands that servers have missed while they were unreachable. Without them, a server would keep free locks
 * until their leases end, and one more failure could leave a free key without a majority.
 */
export class MissedCommands {
  private readonly byServer = new Map<RedisConnection, (() => unknown)[]>();

  addRelease(server: RedisConnection, call: ReleaseCall, { retryable }: LockUnavailableError): void {
    if (!retryable) return;
    this.defer(server, MAX_PER_SERVER, async () =>
      server
        .run(releaseScript, call.key, call.keys, call.args)
        .catch((error: LockUnavailableError) => this.addRelease(server, call, error)),
    );
  }

  /**
   * Runs a command, and again after a lost connection, where it precedes all new commands. After any other failure, it
   * could follow the member's next attempt and remove what that has acquired.
   */
  sendInOrder(server: RedisConnection, run: () => Promise<unknown>): void {
    const again = (): void => this.sendInOrder(server, run);
    if (server.isWritable) run().catch((error: LockUnavailableError) => isConnectionLost(server, error) && again());
    else this.defer(server, MAX_IN_ORDER, again);
  }

  /** Call this when a server is ready again. */
  resend(server: RedisConnection): void {
    const missed = this.byServer.get(server) ?? [];
    this.byServer.delete(server);
    for (const send of missed) send();
  }

  private defer(server: RedisConnection, limit: number, send: () => unknown): void {
    const missed = this.byServer.getOrInsert(server, []);
    if (missed.length < limit) missed.push(send);
  }
}

/**
 * A reset ends the socket a moment before `isReady` turns false. So does READONLY, but that says that the command
 * hasn't run, and resending it would loop. A server that has become a replica can still cause many reconnects a second,
 * until it's a master again or is stopped.
 */
function isConnectionLost(server: RedisConnection, { mayHaveRun }: LockUnavailableError): boolean {
  return !server.isReady || (!server.isWritable && mayHaveRun);
}
