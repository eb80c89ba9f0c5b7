import type { LockUnavailableError } from '../../shared/lock.errors.js';
import type { Topology } from '../connection/target.js';
import type { Server } from './server.js';

/** PASS: all is well. WARN: a risk. FAIL: locks don't work or aren't exclusive. SKIP: it can't be checked. */
export type Status = 'PASS' | 'WARN' | 'FAIL' | 'SKIP';

/** What a check has found, and what to change. */
export interface Outcome {
  readonly status: Status;
  readonly found: string;
  readonly remedy?: string;
}

/** The connected servers that the checks run against. */
export interface Setup {
  readonly topology: Topology;
  /** The servers that hold locks, in the order in which they were given, or of their slots. */
  readonly servers: readonly Server[];
  readonly sentinels: readonly Server[];
  /** The master's name in the Sentinel configuration. */
  readonly masterName: string;
  readonly prefix: string;
}

/** One check of a setup. If it throws, run-checks.ts turns the error into an outcome. */
export interface Check {
  readonly name: string;
  /** The topologies that the check applies to. @default all */
  readonly only?: readonly Topology[];
  /** Skips the check on a replica, which accepts no writes and grants no locks. */
  readonly needsMaster?: true;
  /** Runs on each reachable server. */
  readonly perServer?: (server: Server, setup: Setup) => Promise<Outcome>;
  /** Runs once for the whole setup. */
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
 * Builds a failure from the library's explanation of an error: `<meaning>; <remedy> (<the error>)`.
 * @param fallbackRemedy used if the explanation has no remedy.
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
