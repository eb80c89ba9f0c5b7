import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { AcquireCommand } from '../lock-store.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { Vote } from './vote.js';
import { ServerCount } from './server-count.js';
import type { ServerGroup } from './server-group.js';
import { tokenScript } from './scripts/token.js';

/** The servers on which a token was written, and how long the member holds the lock on a majority. */
export interface WriteBackResult {
  readonly count: ServerCount;
  readonly remainingMs: number;
}

/** The second round of an acquisition: writes a token to all servers where the member owns the lock. */
export class TokenWriteBack extends Vote<number, WriteBackResult> {
  private count: ServerCount | undefined;
  private readonly leases: number[] = [];
  private gone = 0;

  constructor(
    servers: ServerGroup,
    private readonly command: AcquireCommand,
    private readonly keys: readonly string[],
    private readonly token: number,
  ) {
    super(servers, command.key);
  }

  /** Writes the token to one server that granted the lock late. */
  static writeTo(
    server: RedisConnection,
    { key, member }: AcquireCommand,
    keys: readonly string[],
    token: number,
  ): void {
    server.run(tokenScript, key, keys, [member, token]).catch(() => undefined);
  }

  start(): Promise<WriteBackResult> {
    return this.broadcast(tokenScript, this.keys, () => [this.command.member, this.token] as const);
  }

  protected onReply(_: RedisConnection, remainingMs: number): void {
    if (remainingMs < 0) this.gone++;
    else if (this.count) this.count.add();
    else this.leases.push(remainingMs);
  }

  protected decide(missing: number): void {
    const { all, majority } = this.servers;
    if (this.leases.length >= majority) {
      this.leases.sort((a, b) => b - a);
      this.count = new ServerCount(this.leases.length);
      this.settle({ count: this.count, remainingMs: this.leases[majority - 1] ?? 0 });
    } else if (this.gone + missing > all.length - majority) this.fail(this.goneError());
  }

  private goneError(): LockUnavailableError {
    return new LockUnavailableError(this.key, 'too few nodes still held the lock when its token was written');
  }
}
