import type { TestLock, ServerConnection } from './test-lock.js';

/** A part of the library that a server can support or not. */
export interface Feature {
  readonly name: string;
  /** What you lose if the server doesn't support it. */
  readonly without: string;
  /** The only kind of server that it applies to: a Cluster, or a standalone server. @default both */
  readonly only?: 'cluster' | 'alone';
  /** What the protocol relies on, keyed by its description. A broken rule throws. */
  readonly rules: Readonly<Record<string, (lock: TestLock, masters: readonly ServerConnection[]) => Promise<void>>>;
}
