import type { Secret } from '../store/redis/ioredis/login.js';
import type { RedisConnectionSource } from '../store/redis/ioredis/open-connection.js';
import type { Page } from './slots.js';

/** What the standby thread needs to renew the leases of a client. It must be possible to clone it. */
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

/** One server of a client. The standby thread sends this to ask for its newest secret. */
export interface ClientNode {
  readonly client: number;
  readonly node: number;
}

/** What the standby thread is told. Everything else is in the memory that the threads share. */
export type ThreadMessage =
  | { readonly opened: number; readonly source: ClientSource; readonly secrets: (Secret | undefined)[] }
  | (ClientNode & { readonly secret: Secret })
  | { readonly closed: number }
  | { readonly page: Page }
  | { readonly lookAt: number };

/** The places in {@link Pulse}. */
export const PULSE = {
  /** When the owner last ran, in ms of `time.machineNow()`. */
  beat: 0,
  /** How many leases the standby thread has renewed since then. */
  renewals: 1,
  /** When the standby thread looks at the slots again, on the same clock. */
  lookAt: 2,
} as const;

/** What the threads tell each other about themselves. */
export type Pulse = BigInt64Array;
