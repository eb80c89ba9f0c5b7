import type { LockProblem } from '../../shared/health.js';
import type { HealthStore, PingReply } from '../lock-store.js';
import { slowestRoundTrip } from '../redis/connection/ping.js';
import { POLLING, toPartialProblems, toProblems, type ServerFailures } from '../redis/errors/health-problems.js';
import type { ServerGroup } from './server-group.js';
import type { WakeInbox } from './wake-inbox.js';

/** The health check of the Redlock servers. */
export class RedlockHealth implements Required<HealthStore> {
  constructor(
    private readonly servers: ServerGroup,
    /** The inboxes of the clients. */
    private readonly inboxes: ReadonlySet<WakeInbox>,
  ) {}

  async ping(withinMs: number): Promise<PingReply> {
    const pongs = await Promise.all(this.servers.all.map(async (server) => server.ping(withinMs)));
    return { roundTripMs: slowestRoundTrip(pongs), problems: this.evaluate(pongs.map(({ error }) => error)) };
  }

  problems(): readonly LockProblem[] {
    return this.evaluate(this.servers.all.map(({ failure, refusals }) => failure ?? refusals.found));
  }

  private evaluate(failures: ServerFailures): readonly LockProblem[] {
    const isPolling = [...this.inboxes].some(({ isRefused }) => isRefused);
    const unavailable = toProblems(failures, this.servers.majority, 'fault tolerance is reduced');
    const partial = toPartialProblems(this.servers.all.map(({ refusals }) => refusals.seen));
    return [...unavailable, ...(isPolling ? [POLLING] : []), ...partial];
  }
}
