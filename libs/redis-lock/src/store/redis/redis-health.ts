import type { LockProblem } from '../../shared/health.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { withTimeout } from '../../shared/timeout.js';
import type { GrantInbox, HealthStore, PingReply } from '../lock-store.js';
import { ConnectedReplicas } from './connection/connected-replicas.js';
import { ping, slowestRoundTrip, pollUntil } from './connection/ping.js';
import type { LockServer, RedisConnection } from './connection/redis-connection.js';
import type { Servers } from './connection/servers.js';
import { POLLING, toProblem, toProblems, type ServerFailures } from './errors/health-problems.js';
import { tokenCounterKey } from './physical-key.js';
import type { Ack } from './server/handshake.js';
import { TIMEOUT_FRACTION } from './server/server-link.js';

const UNKNOWN = new LockUnavailableError('ping', 'no server is known');

export interface RedisHealthDeps {
  readonly prefix: string;
  readonly servers: Servers;
  /** The inboxes of the clients. */
  readonly inboxes: ReadonlySet<GrantInbox>;
  readonly acks?: readonly Ack[] | undefined;
}

/** The health check of one Redis or Cluster. */
export class RedisHealth implements Required<HealthStore> {
  readonly replicas: ConnectedReplicas;

  constructor(private readonly deps: RedisHealthDeps) {
    this.replicas = new ConnectedReplicas(deps.acks ?? []);
  }

  async ping(withinMs: number): Promise<PingReply> {
    const { servers, prefix } = this.deps;
    // A Cluster has to discover its nodes first.
    const left = await pollUntil(
      TIMEOUT_FRACTION * withinMs,
      () => this.lockServers().length > 0 || servers.failure !== undefined,
    );
    const lockServers = this.lockServers();
    if (lockServers.length === 0) return { roundTripMs: undefined, problems: [toProblem(servers.failure ?? UNKNOWN)] };
    const [pongs] = await Promise.all([
      Promise.all(
        lockServers.map(async ({ server, scratch }) => ping(server, [scratch, tokenCounterKey(prefix)], left)),
      ),
      Promise.all(lockServers.map(async ({ server }) => this.checkReplicas(server, left))),
    ]);
    const failures = pongs.map((pong) => pong.error);
    return {
      roundTripMs: slowestRoundTrip(pongs),
      problems: [...problems(failures), ...this.otherProblems(lockServers)],
    };
  }

  problems(): readonly LockProblem[] {
    const lockServers = this.lockServers();
    const { failure } = this.deps.servers;
    const failures = lockServers.length > 0 ? lockServers.map(({ server }) => server.failure) : [failure];
    return [...problems(failures), ...this.otherProblems(lockServers)];
  }

  private lockServers(): readonly LockServer[] {
    return this.deps.servers.lockServers(this.deps.prefix);
  }

  /** Problems that don't prevent acquiring a plain lock: polling, and missing replicas. */
  private otherProblems(lockServers: readonly LockServer[]): readonly LockProblem[] {
    const isPolling = [...this.deps.inboxes].some(({ usable }) => !usable);
    const reachable = lockServers.flatMap(({ server }) => (server.failure ? [] : [server]));
    return [...(isPolling ? [POLLING] : []), ...this.replicas.problems(reachable)];
  }

  private async checkReplicas(server: RedisConnection, withinMs: number): Promise<void> {
    if (!this.replicas.areRequired || server.failure) return;
    const onTimeout = (): Error => new Error('no response');
    await withTimeout(this.replicas.check(server), TIMEOUT_FRACTION * withinMs, onTimeout).catch(() => undefined);
  }
}

function problems(servers: ServerFailures): readonly LockProblem[] {
  return toProblems(servers, 1, 'the locks in their slots cannot be acquired until replicas take over');
}
