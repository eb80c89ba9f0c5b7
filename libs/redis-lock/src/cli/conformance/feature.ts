import type { TestLock, ServerConnection } from './test-lock.js';

/** A part of the library that a server can support or not. */
export interface Feature {
  readonly name: string;
  /** What you lose if the server doesn't support it. */
  readonly without: string;
  /** Where it makes sense. @default everywhere */
  readonly only?: 'cluster' | 'alone';
  /** What the protocol relies on, by what it says. A rule that is broken throws. */
  readonly rules: Readonly<Record<string, (lock: TestLock, masters: readonly ServerConnection[]) => Promise<void>>>;
}
