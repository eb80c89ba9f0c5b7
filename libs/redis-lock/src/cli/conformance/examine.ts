import { AssertionError } from 'node:assert/strict';
import { explainRedisError } from '../../store/redis/errors/redis-errors.js';
import { count, fail, pass, skip, type Outcome } from '../doctor/check.js';
import type { Finding } from '../doctor/examine.js';
import { Bench, type Wire } from './bench.js';
import type { Feature } from './feature.js';
import type { Protocol } from './published-scripts.js';

/** A rule of the protocol that doesn't hold, and why. */
export interface Broken {
  readonly rule: string;
  readonly why: string;
  /** The server's answer, if it was a wrong one, and the right one. */
  readonly got?: unknown;
  readonly expected?: unknown;
}

/** Whether a server supports a feature. */
export interface Support {
  readonly feature: string;
  /** Undefined if the feature makes no sense on this kind of server. */
  readonly supported: boolean | undefined;
  readonly only: Feature['only'];
  readonly rules: number;
  readonly broken: readonly Broken[];
  readonly without: string;
}

/** Where locks are kept: one server, or the masters of a Cluster. */
export type Masters = readonly [Wire, ...Wire[]];

/** Tries every rule of a feature, each with a lock of its own, at the same time. */
export async function tryFeature(
  { name, without, only, rules }: Feature,
  masters: Masters,
  prefix: string,
  scripts: Protocol['scripts'],
): Promise<Support> {
  const support = { feature: name, only, rules: Object.keys(rules).length, without };
  const applies = { cluster: masters[0].slot !== undefined, alone: !masters[0].capabilities.perSlot };
  if (only !== undefined && !applies[only]) return { ...support, supported: undefined, broken: [] };
  const tried = Object.entries(rules).map(async ([rule, run]): Promise<readonly Broken[]> => {
    const bench = new Bench(masters[0], scripts, prefix);
    try {
      await bench.open();
      await run(bench, masters);
      return [];
    } catch (error) {
      return [{ rule, ...reasonOf(error) }];
    } finally {
      await bench.close();
    }
  });
  const broken = (await Promise.all(tried)).flat();
  return { ...support, supported: broken.length === 0, broken };
}

/** What a person reads about it. */
export function findingOf(support: Support): Finding {
  return { check: support.feature, servers: [], ...outcomeOf(support) };
}

function outcomeOf({ supported, only, rules, broken, without }: Support): Outcome {
  if (supported === undefined) return skip(`Only for ${only === 'cluster' ? 'a Cluster' : 'a standalone server'}`);
  const [first] = broken;
  if (!first) return pass(count(rules, 'rule'));
  const found = `${broken.length} of ${count(rules, 'rule')} broken, such as "${first.rule}": ${first.why}`;
  return fail(found, `${without}.`);
}

/** What Redis has answered, with what that means if it is known, or in what way its answer was wrong. */
function reasonOf(error: unknown): Omit<Broken, 'rule'> {
  const text = (error as Error).message.trim();
  if (!(error instanceof AssertionError)) {
    const means = explainRedisError(error);
    return { why: means === undefined ? text : `${means} (${text})` };
  }
  // What Node adds to our own words is for programmers.
  const [why = ''] = text.split('\n');
  return error.operator === '==' ? { why } : { why, got: error.actual, expected: error.expected };
}
