import type { LockUnavailableError } from '../../shared/lock.errors.js';
import type { Topology } from '../connection/target.js';
import type { Server } from './server.js';

/** PASS: as it should be. WARN: a risk. FAIL: locks don't work, or don't exclude. SKIP: Redis doesn't tell. */
export type Status = 'PASS' | 'WARN' | 'FAIL' | 'SKIP';

/** What a check has found, and what to change. */
export interface Outcome {
  readonly status: Status;
  readonly found: string;
  readonly remedy?: string;
}

/** Everything that is examined together. */
export interface Setup {
  readonly topology: Topology;
  /** The servers that hold locks, in the order in which they were given, or of their slots. */
  readonly servers: readonly Server[];
  readonly sentinels: readonly Server[];
  /** What the Sentinels call the master. */
  readonly masterName: string;
  readonly prefix: string;
}

/** One question to a setup. An error that it throws is an outcome too: see {@link outcomeOf}. */
export interface Check {
  readonly name: string;
  /** The topologies that the question makes sense for. @default all */
  readonly only?: readonly Topology[];
  /** The answer of a replica would say nothing about locks: it takes no writes, and grants none. */
  readonly needsMaster?: true;
  /** Asks each server that can be reached. */
  readonly perServer?: (server: Server, setup: Setup) => Promise<Outcome>;
  /** Asks once, about all of them together. */
  readonly once?: (setup: Setup) => Promise<Outcome>;
}

export function pass(found: string): Outcome {
  return { status: 'PASS', found };
}

export function warn(found: string, remedy: string): Outcome {
  return { status: 'WARN', found, remedy };
}

export function fail(found: string, remedy: string): Outcome {
  return { status: 'FAIL', found, remedy };
}

export function skip(found: string): Outcome {
  return { status: 'SKIP', found };
}

/**
 * Fails with the words that the library has for an error: `<what it means>; <remedy> (<the error>)`.
 * @param fallbackRemedy the remedy if the library has none.
 */
export function failWithExplanation(
  { what }: LockUnavailableError,
  { message }: Error,
  fallbackRemedy: string,
): Outcome {
  const [meaning = '', ...remedies] = what.replace(` (${message})`, '').split('; ');
  const remedy = remedies.join('; ');
  return fail(
    `${meaning} (${message})`,
    remedy === '' ? fallbackRemedy : `${remedy.charAt(0).toUpperCase()}${remedy.slice(1)}.`,
  );
}

/** `1 replica`, `2 replicas`. */
export function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}
