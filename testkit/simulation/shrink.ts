import type { Volley } from './aimed/plan.ts';
import type { Library } from './library.ts';
import type { Plan } from './plan.ts';
import { play } from './play.ts';

/** How many seeds to try on a smaller plan before it counts as passing. */
const TRIES = 12;

/**
 * Looks for a smaller plan that breaks the same kind of rule: fewer clients, callers, keys, operations and faults, and
 * less time. The search is deterministic.
 *
 * @param kind of the violation
 * @param most the maximum number of runs
 */
export async function shrink(library: Library, plan: Plan, kind: string, most = 300) {
  let runs = 0;
  const fails = async (smaller: Plan) => {
    const { violations } = await play(library, smaller);
    return violations[0]?.kind === kind;
  };
  for (let smallest = plan; ;) {
    let found: Plan | undefined;
    for (const smaller of smallerThan(smallest)) {
      for (let more = 0; more < TRIES && !found && runs < most; more++, runs++) {
        const other = { ...smaller, seed: (smaller.seed + more) % 2 ** 32 };
        if (await fails(other)) found = other;
      }
      if (found) break;
    }
    if (!found) return smallest;
    smallest = found;
  }
}

/** Yields plans that are each reduced in one way, largest reductions first. */
function* smallerThan(plan: Plan): Generator<Plan> {
  const { ms, clients, callers, keys, operations, ttls, slow, lateGrants, clockError, aheadMs, faults, aimed } = plan;
  if (aimed) for (const volleys of fewer(aimed.volleys)) yield { ...plan, aimed: { ...aimed, volleys } };
  if (faults.length > 1) yield { ...plan, faults: faults.slice(0, faults.length >> 1) };
  if (faults.length > 1) yield { ...plan, faults: faults.slice(faults.length >> 1) };
  if (ms > 100) yield { ...plan, ms: ms >> 1, faults: faults.filter(({ at }) => at < ms >> 1) };
  for (const [index] of faults.entries()) yield { ...plan, faults: faults.filter((_, other) => other !== index) };
  if (operations.length > 1)
    for (const operation of operations)
      yield { ...plan, operations: operations.filter((other) => other !== operation) };
  if (ttls.length > 1) for (const ttl of ttls) yield { ...plan, ttls: [ttl] };
  if (clients > 1) yield { ...plan, clients: clients - 1 };
  if (callers > 1) yield { ...plan, callers: callers - 1 };
  if (keys > 1) yield { ...plan, keys: keys - 1 };
  if (slow > 0) yield { ...plan, slow: 0 };
  if (lateGrants > 0) yield { ...plan, lateGrants: 0 };
  if (clockError > 0) yield { ...plan, clockError: 0 };
  if (aheadMs > 0) yield { ...plan, aheadMs: 0 };
}

/** Yields half of the volleys, and once they're few, all faults but one. */
function* fewer(volleys: Volley[]) {
  if (volleys.length > 1) yield* [volleys.slice(0, volleys.length >> 1), volleys.slice(volleys.length >> 1)];
  if (volleys.length > 3) return;
  for (const aim of volleys.flatMap(({ aims }) => aims)) {
    const others = volleys.map(({ at, aims }) => ({ at, aims: aims.filter((other) => other !== aim) }));
    yield others.filter(({ aims }) => aims.length > 0);
  }
}
