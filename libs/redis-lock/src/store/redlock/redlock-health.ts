import { statusOf, type LockProblem } from '../../shared/health.js';
import type { HealthStore, PingReply } from '../lock-store.js';
import { slowestRoundTrip } from '../redis/connection/ping.js';
import {
  POLLING,
  toPartialProblems,
  toProblems,
  toSentence,
  type ServerFailures,
} from '../redis/errors/health-problems.js';
import { pingScript } from '../redis/scripts/ping.js';
import type { Probe, Refusal } from '../redis/server/refusal-watch.js';
import type { ServerGroup } from './server-group.js';
import { Survey } from './vote.js';
import type { WakeInbox } from './wake-inbox.js';

/** The health check of the Redlock servers. */
export class RedlockHealth implements Required<HealthStore> {
  constructor(
    private readonly servers: ServerGroup,
    /** The inboxes of the clients. */
    private readonly inboxes: ReadonlySet<WakeInbox>,
  ) {}

  async ping(withinMs: number): Promise<PingReply> {
    const { all, majority, timeoutMs, timeouts } = this.servers;
    const pongs = await Promise.all(all.map(async (server) => server.ping(withinMs)));
    if (pongs.filter(({ roundTripMs = Infinity }) => roundTripMs < timeoutMs).length >= majority) timeouts.end();
    return { roundTripMs: slowestRoundTrip(pongs), problems: this.evaluate(pongs.map(({ error }) => error)) };
  }

  problems(): readonly LockProblem[] {
    return this.evaluate(this.servers.all.map(({ failure, refusals }) => failure ?? refusals.found));
  }

  /** Holds a vote of its own, because a node that reports `down` may get no more calls. */
  async probe(scratchKey: string): ReturnType<Probe<Refusal>> {
    const vote = new Survey<void>(this.servers, 'ping');
    const what = `too few nodes respond within ${Math.round(this.servers.timeoutMs)} ms; check them, or raise "nodeTimeout"`;
    return vote.start(pingScript, [scratchKey]).then(
      () => 'accepted',
      () => (vote.hasTimedOut ? { what } : 'unknown'),
    );
  }

  private evaluate(failures: ServerFailures): readonly LockProblem[] {
    const isPolling = [...this.inboxes].some(({ isRefused }) => isRefused);
    const unavailable = toProblems(failures, this.servers.majority, 'fault tolerance is reduced');
    const partial = toPartialProblems(this.servers.all.map(({ refusals }) => refusals.seen));
    const found = statusOf(unavailable) !== 'down' && this.servers.timeouts.found;
    const slow: LockProblem[] = found ? [{ reason: 'unreachable', message: toSentence(found.what) }] : [];
    return [...slow, ...unavailable, ...(isPolling ? [POLLING] : []), ...partial];
  }
}
