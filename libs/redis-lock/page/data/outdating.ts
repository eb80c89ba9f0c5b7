// When the note about an action no longer describes its lock or task.
import type { LockMember } from '../../src/shared/lock-members.js';
import type { PageState } from './page-state.js';

/**
 * Takes the state just before an action, and returns a test for each later one: whether something else has happened to
 * the target. The action's own effect may arrive before or after its response.
 */
export type Outdating = (before: PageState) => (state: PageState) => boolean;

/** Until the member's process is among the lock's holders or waiters anew. */
export function untilProcessReturns(key: string, target: LockMember, among: 'holders' | 'waiters'): Outdating {
  const membersIn = ({ open }: PageState): string[] => {
    const all: readonly LockMember[] = open?.key === key ? open[among] : [];
    return all.filter(({ host, pid }) => host === target.host && pid === target.pid).map(({ member }) => member);
  };
  return (before) => {
    const known = new Set([target.member, ...membersIn(before)]);
    return (state) => membersIn(state).some((member) => !known.has(member));
  };
}

/** Until a cooldown or a hand-off begins after the action. */
export function untilNext(key: string, field: 'restsUntil' | 'handOffToken'): Outdating {
  const valueIn = ({ open }: PageState): number => (open?.key === key && open[field]) || 0;
  return (before) => {
    const known = valueIn(before);
    return (state) => ![0, known].includes(valueIn(state));
  };
}

/** Until a task's second new run. The first is that of the action. */
export function untilNextRun(key: string): Outdating {
  const startOf = ({ tasks }: PageState, run: number): number => tasks.get(key)?.runs[run]?.at ?? 0;
  return (before) => {
    const last = startOf(before, 0);
    return (state) => startOf(state, 1) > last;
  };
}

/** Until a task's pause changes in any other way than once, to the state in which the action has left it. */
export function untilPauseChanges(key: string, endsPaused: () => boolean): Outdating {
  const pauseIn = ({ tasks }: PageState): string => JSON.stringify([tasks.get(key)?.pause, tasks.get(key)?.resumed]);
  return (before) => {
    const seen = new Set([pauseIn(before)]);
    return (state) => {
      const changes = seen.add(pauseIn(state)).size - 1;
      const isPaused = state.tasks.get(key)?.pause !== undefined;
      return changes > 1 || (changes === 1 && isPaused !== endsPaused());
    };
  };
}
