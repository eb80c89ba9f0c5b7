import type { Nodes } from './nodes.js';
import type { Cancellations } from './cancellations.js';
import type { Tokens } from './tokens.js';

/** What the votes of a store share. */
export interface RedlockDeps {
  readonly nodes: Nodes;
  readonly tokens: Tokens;
  readonly cancellations: Cancellations;
  readonly fencing: boolean;
}
