import type { LockProblem } from '../../shared/health.js';
import type { HealthStore, PingReply } from '../lock-store.js';
import { ping, slowestRoundTrip } from '../redis/connection/ping.js';
import { POLLING, toProblems, type ServerFailures } from '../redis/errors/health-problems.js';
import { scratchKey, tokenCounterKey } from '../redis/physical-key.js';
import type { ServerGroup } from './server-group.js';
import type { WakeInbox } from './wake-inbox.js';

/** The health check of the Redlock servers. */
export class RedlockHealth implements Required<HealthStore> {
  constructor(
    private readonly servers: ServerGroup,
    private readonly prefix: string,
    /** The inboxes of the clients. */
    private readonly inboxes: ReadonlySet<WakeInbox>,
    private readonly fencing: boolean,
  ) {}

  async ping(withinMs: number): Promise<PingReply> {
    const keys = [scratchKey(this.prefix), ...(this.fencing ? [tokenCounterKey(this.prefix)] : [])];
    const pongs = await Promise.all(this.servers.all.map(async (server) => ping(server, keys, withinMs)));
    return { roundTripMs: slowestRoundTrip(pongs), problems: this.evaluate(pongs.map(({ error }) => error)) };
  }

  problems(): readonly LockProblem[] {
    return this.evaluate(this.servers.all.map(({ failure }) => failure));
  }

  private evaluate(failures: ServerFailures): readonly LockProblem[] {
    const isPolling = [...this.inboxes].some(({ isRefused }) => isRefused);
    const unavailable = toProblems(failures, this.servers.majority, 'fault tolerance is reduced');
    return isPolling ? [...unavailable, POLLING] : unavailable;
  }
}
