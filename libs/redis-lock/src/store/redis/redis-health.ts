import type { LockProblem } from '../../shared/health.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { withTimeout } from '../../shared/timeout.js';
import type { GrantInbox, HealthStore, PingReply } from '../lock-store.js';
import { ConnectedReplicas, type Ack } from './replicas/connected-replicas.js';
import { slowestRoundTrip, pollUntil } from './connection/ping.js';
import type { LockServer, RedisConnection } from './connection/redis-connection.js';
import type { Servers } from './connection/servers.js';
import { POLLING, toPartialProblems, toProblem, toProblems, type ServerFailures } from './errors/health-problems.js';
import { TIMEOUT_FRACTION } from './server/server-link.js';

const UNKNOWN = new LockUnavailableError('ping', 'no server is known');

export interface RedisHealthDeps {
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
    const { servers } = this.deps;
    // A Cluster has to discover its nodes first.
    const left = await pollUntil(
      TIMEOUT_FRACTION * withinMs,
      () => servers.lockServers().length > 0 || servers.failure !== undefined,
    );
    const lockServers = servers.lockServers();
    if (lockServers.length === 0) return { roundTripMs: undefined, problems: [toProblem(servers.failure ?? UNKNOWN)] };
    const [pongs] = await Promise.all([
      Promise.all(lockServers.map(async ({ server }) => server.ping(left))),
      Promise.all(lockServers.map(async ({ server }) => this.checkReplicas(server, left))),
    ]);
    const failures = lockServers.map(({ server }, at) => pongs[at]?.error ?? this.replicas.failureOf(server));
    return {
      roundTripMs: slowestRoundTrip(pongs),
      problems: [...problems(failures), ...this.otherProblems(lockServers)],
    };
  }

  problems(): readonly LockProblem[] {
    const lockServers = this.deps.servers.lockServers();
    const { failure } = this.deps.servers;
    const failures =
      lockServers.length > 0
        ? lockServers.map(({ server }) => server.failure ?? server.refusals.found ?? this.replicas.failureOf(server))
        : [failure];
    return [...problems(failures), ...this.otherProblems(lockServers)];
  }

  /** Problems that don't prevent acquiring a free, plain lock. */
  private otherProblems(lockServers: readonly LockServer[]): readonly LockProblem[] {
    const isPolling = [...this.deps.inboxes].some(({ usable }) => !usable);
    const reachable = lockServers.flatMap(({ server }) => (server.failure ? [] : [server]));
    return [
      ...(isPolling ? [POLLING] : []),
      ...this.replicas.problems(reachable.filter((server) => !this.replicas.failureOf(server))),
      ...toPartialProblems(reachable.map(({ refusals, eviction }) => refusals.seen ?? eviction.refusal)),
    ];
  }

  private async checkReplicas(server: RedisConnection, withinMs: number): Promise<void> {
    if (!this.replicas.areRequiredOn(server) || server.failure) return;
    const onTimeout = (): Error => new Error('no response');
    await withTimeout(this.replicas.check(server), TIMEOUT_FRACTION * withinMs, onTimeout).catch(() => undefined);
  }
}

function problems(servers: ServerFailures): readonly LockProblem[] {
  return toProblems(servers, 1, 'the locks in their slots cannot be acquired until replicas take over');
}
