import type { StoreHarness } from './store-harness.js';
import type { ContractClient } from './contract-client.js';

/** Checks by their names. In the checks that need a queue, the client's inbox is open. */
export type Checks = Record<string, (harness: StoreHarness, client: ContractClient) => Promise<void>>;
