import type { ServerGroup } from './nodes.js';
import type { Cancellations } from './cancellations.js';
import type { TokenProposer } from './tokens.js';

/** What the votes of a store share. */
export interface RedlockDeps {
  readonly servers: ServerGroup;
  readonly tokens: TokenProposer;
  readonly cancellations: Cancellations;
  readonly fencing: boolean;
}
