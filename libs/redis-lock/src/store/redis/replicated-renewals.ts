import { LockUnavailableError } from '../../shared/lock.errors.js';
import { formatHold } from '../layout.js';
import type { LockStore, RenewCommand, RenewReply, ReplicaDemand } from '../lock-store.js';
import type { ConnectedReplicas } from './connection/connected-replicas.js';
import type { Servers } from './connection/servers.js';
import { physicalKey } from './physical-key.js';
import { renewScript } from './scripts/renew.js';
import { shareRenewScript } from './scripts/shares/renew.js';

export interface ReplicatedRenewalsDeps {
  readonly prefix: string;
  readonly commandTimeoutMs: number;
  readonly servers: Servers;
  /** Records how many replicas acknowledge each lock. */
  readonly replicas: ConnectedReplicas;
  readonly release: LockStore['release'];
}

/** Renews locks that wait for replicas. */
export class ReplicatedRenewals {
  constructor(private readonly deps: ReplicatedRenewalsDeps) {}

  /** Waits for replicas on a dedicated connection, and releases the lock if too few acknowledge it. */
  async renew(command: RenewCommand, { ack, timeoutMs }: ReplicaDemand): Promise<RenewReply> {
    const { key, member, token, share, leaseMs } = command;
    const { prefix, commandTimeoutMs, servers, replicas, release } = this.deps;
    const lock = physicalKey(prefix, key);
    await servers.untilReady(key, commandTimeoutMs, lock);
    const server = servers.serverFor(lock);
    if (!server) throw new LockUnavailableError(key, 'the node for its slot is unknown', { mayHaveRun: false });
    const pool = server.replicaPool;
    replicas.addRequirement(ack);
    return pool.use(async (connection) => {
      const count = ack === 'quorum' ? await pool.quorum(connection, key) : ack;
      const reply = share
        ? await connection.run(shareRenewScript, key, [lock], [formatHold(command), share.permits, leaseMs, 'write'])
        : await connection.run(renewScript, key, [lock], [formatHold(command), leaseMs, 'write']);
      if (reply.status === 'gone') return reply;
      const acknowledged = await connection.waitForReplicas(key, count, timeoutMs);
      replicas.recordAcknowledged(server, acknowledged, count);
      if (acknowledged >= count) return reply;
      await release({ key, member, token, share, minHoldMs: 0 });
      const what = `${acknowledged} of ${count} replicas acknowledged it within ${timeoutMs} ms, so it was released`;
      throw new LockUnavailableError(key, what, { mayHaveRun: false, acknowledged });
    });
  }
}
