import { time } from '../../shared/time.js';
import type { RenewCommand } from '../lock-store.js';
import type { RedlockDeps } from './redlock-deps.js';
import { CONFIRM_ONLY, Renewal } from './renewal.js';

/** The pause before each repair, in ms. */
const PAUSES_MS = [500, 1_000];

/**
 * Repairs a new lock that some servers haven't granted, because a rival was there first or they weren't connected. On a
 * bare majority, it couldn't be renewed after the loss of one server. A release cancels the repairs.
 * @param granted counts the servers that have granted the lock.
 * @returns a function that also counts the repaired servers.
 */
export function scheduleRepairs(
  deps: RedlockDeps,
  hold: Pick<RenewCommand, 'key' | 'member' | 'token'>,
  keys: readonly [lock: string, queue: string, fence: string],
  granted: () => number,
): () => number {
  const { servers, cancellations } = deps;
  const cancellation = cancellations.watch(hold.member);
  let repaired = granted;
  const nodes = (): number => Math.max(granted(), repaired());
  const schedule = (round: number): void => {
    const pauseMs = PAUSES_MS[round];
    if (pauseMs === undefined) return cancellations.unwatch(hold.member, cancellation);
    cancellation.nextRepair = servers.deadlines.schedule(pauseMs, () => {
      if (cancellation.cancelled) return;
      schedule(round + 1);
      if (nodes() >= servers.all.filter(({ isReady }) => isReady).length) return;
      const sentAt = time.now();
      // A copy must not outlast the majority's lease, even if its command takes the whole timeout to arrive.
      const copyLeaseMs = (ms: number): number => Math.floor(ms - (time.now() - sentAt) - servers.timeoutMs);
      new Renewal(deps, { ...hold, leaseMs: CONFIRM_ONLY }, keys, copyLeaseMs).start().then(
        (reply) => reply.status === 'renewed' && (repaired = reply.nodes as () => number),
        () => undefined,
      );
    });
  };
  schedule(0);
  return nodes;
}
