import type { LockDetails } from '../../client/inspecting/lock-details.js';
import { modeOf, READER } from '../../engine/model/shares.js';
import type { LockWaiter } from '../../shared/lock-members.js';
import { processOf } from '../../shared/process-name.js';
import { clientOf, isCandidateMember } from '../../store/layout.js';
import type { Waiter } from '../frames.js';
import type { Callers, Waits } from '../reporting/messages.js';

/** The callers that wait for a lock, by process, as far as it's reported. */
export type WaitsByProcess = ReadonlyMap<string, Waits> | undefined;

/** The members in the store's queue, then the reported callers that it doesn't name, such as those behind a local holder. */
export function toWaiters({ kind, waiters }: LockDetails, waits: WaitsByProcess): Waiter[] {
  const callersOf = ({ member, permits }: LockWaiter): Callers | undefined => {
    const reported = waits?.get(clientOf(member));
    return reported?.shares ? reported.shares.find((share) => share.permits === permits) : reported;
  };
  const membersOf = Map.groupBy(waiters, callersOf);
  const queued = waiters.map((waiter) => toWaiter(waiter, callersOf(waiter), membersOf.get(callersOf(waiter)) ?? []));
  const local = [...(waits ?? [])].flatMap(([id, reported]) =>
    (reported.shares ?? [reported])
      .filter((group) => group.callers > 0 && !membersOf.has(group))
      .map(({ callers, since, permits }): Waiter => {
        const mode = modeOf(permits ? { permits, limit: kind === 'readWrite' ? READER.limit : permits } : undefined);
        return { member: '', ...processOf(`${id}#0`), since, mode, callers, ...(permits && { permits }) };
      }),
  );
  return [...queued, ...local];
}

/** A waiter that isn't subscribed has died in the queue. */
export function isLive({ listening }: Waiter): boolean {
  return listening !== false;
}

/**
 * The store knows only when a member has joined its queue. A member outlasts callers that time out, and a process queues
 * a new one after each of its turns. So the report, if there is one, says how many callers wait and since when.
 * @param members all members that stand for the reported callers.
 */
function toWaiter(waiter: LockWaiter, reported: Callers | undefined, members: readonly LockWaiter[]): Waiter {
  // A member's name tells only for whom it was made. Its process knows whom it stands for now.
  if (reported ? reported.callers === 0 : isCandidateMember(waiter.member)) return { ...waiter, isCandidate: true };
  if (!reported) return waiter;
  const since = waiter === members[0] ? reported.since : Math.max(reported.since, waiter.since);
  return { ...waiter, since, ...(members.length === 1 && { callers: reported.callers }) };
}
