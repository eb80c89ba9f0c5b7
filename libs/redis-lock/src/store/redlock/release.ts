import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { ReleaseCommand, ReleaseReply } from '../lock-store.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import type { ReleaseCall } from './missed-commands.js';
import type { ServerGroup } from './server-group.js';
import { Vote } from './vote.js';
import { releaseScript } from './scripts/release.js';

type Status = ReleaseReply['status'];

/** Releases a lock on every server. A majority decides the outcome. */
export class Release extends Vote<Status, ReleaseReply> {
  private released = 0;
  private kept = 0;
  private lost = 0;
  private readonly call: ReleaseCall;

  constructor(
    servers: ServerGroup,
    private readonly command: ReleaseCommand,
    keys: readonly [lock: string, queue: string],
  ) {
    super(servers, command.key);
    const { key, member, token, minHoldMs } = command;
    this.call = { key, keys, args: [member, token === undefined ? '' : String(token), String(minHoldMs)] };
  }

  start(): Promise<ReleaseReply> {
    const { keys, args } = this.call;
    return this.broadcast(releaseScript, keys, () => args);
  }

  protected override onServerFailure(server: RedisConnection, error: LockUnavailableError): void {
    if (!this.command.isRepeat) this.servers.missed.addRelease(server, this.call, error);
  }

  protected onReply(_: RedisConnection, status: Status): void {
    this[status]++;
  }

  protected decide(missing: number): void {
    const { majority, all } = this.servers;
    const { released, kept, lost } = this;
    if (released + kept >= majority) this.settle({ status: kept > 0 ? 'kept' : 'released' });
    else if (lost >= majority) this.settle({ status: 'lost' });
    else if (released + kept + lost + missing >= all.length) {
      const what = `${released + kept} of ${all.length} nodes have released it and ${lost} did not have it`;
      this.fail(new LockUnavailableError(this.key, what));
    }
  }
}
