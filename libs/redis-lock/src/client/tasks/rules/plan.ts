import { WRONG_CLOCK_MS } from '../data/durations.js';
import type { Facts, Plan } from './model.js';

/** The facts, including the changes that earlier rules have made to the record. */
export interface RuleFacts extends Facts {
  /** Whether the stored record comes from a clock that is far ahead. */
  readonly isClockWrong: boolean;
}

/** What one rule adds to a plan. */
export type Finding = Partial<Plan>;

/** Applies rules in order, until one finds a pending tick. */
export function applyRules(facts: Facts, rules: readonly ((facts: RuleFacts) => Finding)[]): Plan {
  const isClockWrong = isFromWrongClock(facts);
  let plan: Plan = { record: facts.record, problems: [], isPending: false };
  for (const rule of rules) {
    const found = rule({ ...facts, record: plan.record, isClockWrong });
    plan = { ...plan, ...found, problems: [...plan.problems, ...(found.problems ?? [])] };
    if (plan.isPending) break;
  }
  return plan;
}

function isFromWrongClock({ record, now }: Facts): boolean {
  // A retry may be due much later than the failure that set its time.
  const failedAt = Math.min(record.open?.retryAt ?? 0, record.lastFailure?.at ?? Infinity);
  return Math.max(record.tick, record.since, failedAt) > now + WRONG_CLOCK_MS;
}
