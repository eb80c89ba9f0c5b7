import type { LockDetails } from '../../client/inspecting/lock-details.js';
import { modeOf, READER } from '../../engine/model/shares.js';
import type { LockWaiter } from '../../shared/lock-members.js';
import { processOf } from '../../shared/process-name.js';
import { clientOf, isCandidateMember } from '../../store/layout.js';
import type { Waiter } from '../frames.js';
import type { Callers, Waits } from '../reporting/messages.js';

/** The callers that wait for a lock, by process, as far as it's reported. */
export type WaitsByProcess = ReadonlyMap<string, Waits> | undefined;

/**
 * The rows of a lock's queue. A fair caller has a member of its own. The other callers of a process that want the same
 * permits share all of their members, and the removal of any one fails them all, so they are a single row. If a process
 * hasn't said which of its members are fair, that row has all of them.
 *
 * The reported callers that have no member, such as those behind a local holder, come last.
 */
export function toWaiters({ kind, waiters }: LockDetails, waits: WaitsByProcess): Waiter[] {
  const rowId = (client: string, permits: number | undefined): string => `${client} ${permits}`;
  const rows = Map.groupBy(waiters, (waiter) => {
    const { fair, ordinary } = reportedFor(waiter, waits) ?? {};
    // A member that is newer than the report is taken for fair if all reported callers are.
    const isAlone = fair && (!ordinary || fair.includes(waiter.member));
    return isAlone ? waiter.member : rowId(clientOf(waiter.member), waiter.permits);
  }) as Map<string, [LockWaiter, ...LockWaiter[]]>;
  const queued = [...rows.values()].map(([first, ...others]): Waiter => {
    const all = reportedFor(first, waits);
    if (all?.fair?.includes(first.member)) return { ...first, callers: 1, isFair: true };
    const reported = ordinaryOf(all);
    const row = { ...first, ...(!all?.ordinary && { otherMembers: others.map(({ member }) => member) }) };
    if ([first, ...others].every((waiter) => isCandidate(waiter, reported))) return { ...row, isCandidate: true };
    // The store knows only when a member has joined its queue. A member outlasts callers that time out, and a process
    // queues a new one after each of its turns.
    return reported ? { ...row, since: reported.since, callers: reported.callers } : row;
  });
  const local = [...(waits ?? [])].flatMap(([id, all]) =>
    (all.shares ?? [all]).flatMap((group): Waiter[] => {
      const { permits } = group;
      const { callers = 0, since = 0 } = ordinaryOf(group) ?? {};
      if (callers === 0 || rows.has(rowId(id, permits))) return [];
      const mode = modeOf(permits ? { permits, limit: kind === 'readWrite' ? READER.limit : permits } : undefined);
      return [{ member: '', ...processOf(`${id}#0`), since, mode, callers, ...(permits && { permits }) }];
    }),
  );
  return [...queued, ...local];
}

/** What a member's process has reported about its callers that want the same permits. */
export function reportedFor({ member, permits }: LockWaiter, waits: WaitsByProcess): Callers | undefined {
  const reported = waits?.get(clientOf(member));
  return reported?.shares ? reported.shares.find((share) => share.permits === permits) : reported;
}

/** A member's name tells only for whom it was made. Its process knows whom it stands for now. */
export function isCandidate({ member }: LockWaiter, reported: Callers | undefined): boolean {
  return reported ? reported.callers === 0 : isCandidateMember(member);
}

/** A waiter that isn't subscribed has died in the queue. */
export function isLive({ listening }: LockWaiter): boolean {
  return listening !== false;
}

function ordinaryOf(reported: Callers | undefined): Callers | undefined {
  return reported?.fair ? reported.ordinary : reported;
}
