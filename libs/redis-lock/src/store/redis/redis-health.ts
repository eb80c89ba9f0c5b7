import type { LockProblem } from '../../shared/health.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { withTimeout } from '../../shared/timeout.js';
import type { GrantInbox, HealthStore, PingReply } from '../lock-store.js';
import { ConnectedReplicas } from './connection/connected-replicas.js';
import { ping, slowest, untilKnown } from './connection/ping.js';
import type { Keeper, RedisConnection } from './connection/redis-connection.js';
import type { Servers } from './connection/servers.js';
import { POLLING, problemOf, problemsOf, type Troubles } from './errors/health-problems.js';
import { tokenCounterKey } from './physical-key.js';
import type { Ack } from './server/greeting.js';
import { PATIENCE } from './server/server-link.js';

const UNKNOWN = new LockUnavailableError('ping', 'no server is known');

export interface RedisHealthDeps {
  readonly prefix: string;
  readonly servers: Servers;
  /** The inboxes of the clients. */
  readonly inboxes: ReadonlySet<GrantInbox>;
  readonly acks?: readonly Ack[] | undefined;
}

/** Knows what is wrong with one Redis or Cluster. */
export class RedisHealth implements Required<HealthStore> {
  readonly replicas: ConnectedReplicas;

  constructor(private readonly deps: RedisHealthDeps) {
    this.replicas = new ConnectedReplicas(deps.acks ?? []);
  }

  async ping(withinMs: number): Promise<PingReply> {
    const { servers, prefix } = this.deps;
    // A Cluster has to name its servers first.
    const left = await untilKnown(
      PATIENCE * withinMs,
      () => this.keepers().length > 0 || servers.trouble !== undefined,
    );
    const keepers = this.keepers();
    if (keepers.length === 0) return { roundTripMs: undefined, problems: [problemOf(servers.trouble ?? UNKNOWN)] };
    const [pongs] = await Promise.all([
      Promise.all(keepers.map(async ({ server, scratch }) => ping(server, [scratch, tokenCounterKey(prefix)], left))),
      Promise.all(keepers.map(async ({ server }) => this.checkReplicas(server, left))),
    ]);
    const troubles = pongs.map((pong) => pong.error);
    return { roundTripMs: slowest(pongs), problems: [...problems(troubles), ...this.others(keepers)] };
  }

  problems(): readonly LockProblem[] {
    const keepers = this.keepers();
    const { trouble } = this.deps.servers;
    const troubles = keepers.length > 0 ? keepers.map(({ server }) => server.trouble) : [trouble];
    return [...problems(troubles), ...this.others(keepers)];
  }

  private keepers(): readonly Keeper[] {
    return this.deps.servers.keepers(this.deps.prefix);
  }

  /** Problems that don't keep anybody from getting a lock. */
  private others(keepers: readonly Keeper[]): readonly LockProblem[] {
    const isPolling = [...this.deps.inboxes].some(({ usable }) => !usable);
    const reachable = keepers.flatMap(({ server }) => (server.trouble ? [] : [server]));
    return [...(isPolling ? [POLLING] : []), ...this.replicas.problems(reachable)];
  }

  private async checkReplicas(server: RedisConnection, withinMs: number): Promise<void> {
    if (!this.replicas.matter || server.trouble) return;
    const late = (): Error => new Error('no response');
    await withTimeout(this.replicas.check(server), PATIENCE * withinMs, late).catch(() => undefined);
  }
}

function problems(servers: Troubles): readonly LockProblem[] {
  return problemsOf(servers, 1, 'the locks in their slots cannot be acquired until replicas take over');
}
