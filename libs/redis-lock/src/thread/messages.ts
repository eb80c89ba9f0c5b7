import type { Secret } from '../store/redis/ioredis/login.js';
import type { RedisConnectionSource } from '../store/redis/ioredis/open-connection.js';
import type { Page } from './slots.js';

/** What the standby thread needs to renew the leases of a client. It must support structured cloning. */
export interface ClientSource {
  readonly connection: RedisConnectionSource | undefined;
  readonly nodes: readonly RedisConnectionSource[] | undefined;
  /** Whether nothing may connect before the owner has sent a secret. */
  readonly hasCredentials: boolean;
  readonly prefix: string;
  readonly commandTimeoutMs: number;
  readonly nodeTimeoutMs: number;
  readonly fencing: boolean;
  readonly maxBlockedMs: number;
}

/** One server of a client. The standby thread sends this to request the server's newest secret. */
export interface ServerRef {
  readonly client: number;
  readonly node: number;
}

/** The messages to the standby thread. Everything else is in shared memory. */
export type ThreadMessage =
  | { readonly opened: number; readonly source: ClientSource; readonly secrets: (Secret | undefined)[] }
  | (ServerRef & { readonly secret: Secret })
  | { readonly closed: number }
  | { readonly page: Page }
  | { readonly lookAt: number };

/** The indexes into {@link Pulse}. */
export const PULSE = {
  /** When the owner last ran, in ms of `time.machineNow()`. */
  beat: 0,
  /** How many leases the standby thread has renewed since then. */
  renewals: 1,
  /** When the standby thread checks the slots next, on the same clock. */
  lookAt: 2,
} as const;

/** The shared memory in which the threads publish their own state. */
export type Pulse = BigInt64Array;
