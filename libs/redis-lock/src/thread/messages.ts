import type { Secret } from '../store/redis/login/login.js';
import type { RedisConnectionSource } from '../store/redis/ioredis/open-connection.js';
import type { Page } from './slots.js';

/** What the watchdog thread needs to renew the leases of a client. It must support structured cloning. */
export interface ClientSource {
  readonly connection: RedisConnectionSource | undefined;
  readonly nodes: readonly RedisConnectionSource[] | undefined;
  /** The objects with TLS options inside the two. A clone keeps their identity. */
  readonly tls: readonly object[];
  /** What the owner trusts by default, if it uses TLS. */
  readonly certificates: readonly string[] | undefined;
  /** Whether nothing may connect before the owner has sent a secret. */
  readonly hasCredentials: boolean;
  readonly prefix: string;
  readonly commandTimeoutMs: number;
  readonly nodeTimeoutMs: number;
  readonly fencing: boolean;
  readonly maxBlockedMs: number;
}

/**
 * One server of a client. The watchdog thread sends this to request the server's newest secret. `credentials` runs on
 * the main thread, so while that thread is blocked, the last secret stays in use.
 */
export interface ServerRef {
  readonly client: number;
  readonly node: number;
}

/** The messages from the watchdog thread. */
export type OwnerMessage = ServerRef | 'started';

/** The messages to the watchdog thread. Everything else is in shared memory. */
export type ThreadMessage =
  | { readonly opened: number; readonly source: ClientSource; readonly secrets: (Secret | undefined)[] }
  | (ServerRef & { readonly secret: Secret })
  | { readonly client: number; readonly tls: ClientSource['tls'] }
  | { readonly connect: number }
  | { readonly closed: number }
  | { readonly page: Page }
  | { readonly lookAt: number };

/** How long the watchdog thread waits before it checks the slots again, in ms. */
export const CHECK_MS = { min: 5, max: 1_000 };

/** The indexes into {@link Pulse}. */
export const PULSE = {
  /** When the owner last ran, in ms of `time.machineNow()`. */
  beat: 0,
  /** How many leases the watchdog thread has renewed since then. */
  renewals: 1,
  /** When the watchdog thread checks the slots next, on the same clock. */
  lookAt: 2,
  /** 1 once the watchdog thread has loaded. */
  hasStarted: 3,
  /** How many clients use the thread. It's far below zero once the thread has found none, and ends. */
  users: 4,
} as const;

/** The shared memory in which the threads publish their own state. */
export type Pulse = BigInt64Array;
