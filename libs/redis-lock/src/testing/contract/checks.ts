import type { StoreHarness } from './store-harness.js';
import type { ContractClient } from './contract-client.js';

/** What a store must do, by the name of each check. In checks of a queue, the client's inbox is open. */
export type Checks = Record<string, (bench: StoreHarness, client: ContractClient) => Promise<void>>;
