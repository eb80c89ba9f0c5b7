import type { StoreHarness } from './bench.js';
import type { ContractClient } from './client.js';

/** What a store must do, by the name of each check. In checks of a queue, the client's inbox is open. */
export type Checks = Record<string, (bench: StoreHarness, client: ContractClient) => Promise<void>>;
