import type { LockProblem } from '../../shared/health.js';
import type { HealthStore, PingReply } from '../lock-store.js';
import { ping, slowest } from '../redis/connection/ping.js';
import { POLLING, problemsOf, type Troubles } from '../redis/errors/health-problems.js';
import { scratchKey, tokenCounterKey } from '../redis/physical-key.js';
import type { Nodes } from './nodes.js';
import type { WakeInbox } from './wake-inbox.js';

/** Knows what is wrong with the nodes of Redlock. */
export class RedlockHealth implements Required<HealthStore> {
  constructor(
    private readonly nodes: Nodes,
    private readonly prefix: string,
    /** The inboxes of the clients. */
    private readonly inboxes: ReadonlySet<WakeInbox>,
    private readonly fencing: boolean,
  ) {}

  async ping(withinMs: number): Promise<PingReply> {
    const keys = [scratchKey(this.prefix), ...(this.fencing ? [tokenCounterKey(this.prefix)] : [])];
    const pongs = await Promise.all(this.nodes.all.map(async (node) => ping(node, keys, withinMs)));
    return { roundTripMs: slowest(pongs), problems: this.judge(pongs.map(({ error }) => error)) };
  }

  problems(): readonly LockProblem[] {
    return this.judge(this.nodes.all.map(({ trouble }) => trouble));
  }

  private judge(troubles: Troubles): readonly LockProblem[] {
    const isPolling = [...this.inboxes].some(({ isRefused }) => isRefused);
    const away = problemsOf(troubles, this.nodes.majority, 'fault tolerance is reduced');
    return isPolling ? [...away, POLLING] : away;
  }
}
