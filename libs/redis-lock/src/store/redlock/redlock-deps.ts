import type { ServerGroup } from './server-group.js';
import type { Cancellations } from './cancellations.js';
import type { TokenProposer } from './token-proposer.js';

/** What all votes of a store share. */
export interface RedlockDeps {
  readonly servers: ServerGroup;
  readonly tokens: TokenProposer;
  readonly cancellations: Cancellations;
  readonly fencing: boolean;
}
