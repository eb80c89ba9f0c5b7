import { AssertionError } from 'node:assert/strict';
import { explainRedisError } from '../../store/redis/errors/redis-errors.js';
import { count, fail, pass, skip, type Outcome } from '../doctor/check.js';
import type { Finding } from '../doctor/run-checks.js';
import { TestLock, type ServerConnection } from './test-lock.js';
import type { Feature } from './feature.js';
import type { Protocol } from './published-scripts.js';
import { detailsOf } from '../../shared/lock.errors.js';

/** A rule of the protocol that doesn't hold, and why. */
export interface BrokenRule {
  readonly rule: string;
  readonly why: string;
  /** The actual and the expected value, if a reply was wrong. */
  readonly got?: unknown;
  readonly expected?: unknown;
}

/** Whether a server supports a feature. */
export interface FeatureResult {
  readonly feature: string;
  /** Undefined if the feature doesn't apply to this kind of server. */
  readonly supported: boolean | undefined;
  readonly only: Feature['only'];
  readonly rules: number;
  readonly broken: readonly BrokenRule[];
  readonly without: string;
}

/** The servers that store locks: a single one, or the masters of a Cluster. */
export type Masters = readonly [ServerConnection, ...ServerConnection[]];

/** Runs all rules of a feature concurrently, each on a lock of its own. */
export async function checkFeature(
  { name, without, only, rules }: Feature,
  masters: Masters,
  prefix: string,
  scripts: Protocol['scripts'],
): Promise<FeatureResult> {
  const result = { feature: name, only, rules: Object.keys(rules).length, without };
  const applies = { cluster: masters[0].slot !== undefined, alone: !masters[0].capabilities.perSlot };
  if (only !== undefined && !applies[only]) return { ...result, supported: undefined, broken: [] };
  const results = Object.entries(rules).map(async ([rule, run]): Promise<readonly BrokenRule[]> => {
    const lock = new TestLock(masters[0], scripts, prefix);
    try {
      await lock.open();
      await run(lock, masters);
      return [];
    } catch (error) {
      return [{ rule, ...describeError(error) }];
    } finally {
      await lock.close();
    }
  });
  const broken = (await Promise.all(results)).flat();
  return { ...result, supported: broken.length === 0, broken };
}

/** Converts a result to a line of the printed report. */
export function toFinding(result: FeatureResult): Finding {
  return { check: result.feature, servers: [], ...toOutcome(result) };
}

function toOutcome({ supported, only, rules, broken, without }: FeatureResult): Outcome {
  if (supported === undefined) return skip(`Only for ${only === 'cluster' ? 'a Cluster' : 'a standalone server'}`);
  const [first] = broken;
  if (!first) return pass(count(rules, 'rule'));
  const found = `${broken.length} of ${count(rules, 'rule')} broken, such as "${first.rule}": ${first.why}`;
  return fail(found, `${without}.`);
}

/** Describes a failed assertion, or an error reply from Redis with its meaning if that is known. */
function describeError(error: unknown): Omit<BrokenRule, 'rule'> {
  const text = detailsOf(error).trim();
  if (!(error instanceof AssertionError)) {
    const meaning = explainRedisError(error);
    return { why: meaning === undefined ? text : `${meaning} (${text})` };
  }
  // Node appends a diff to the message, which only helps programmers.
  const [why = ''] = text.split('\n');
  return error.operator === '==' ? { why } : { why, got: error.actual, expected: error.expected };
}
