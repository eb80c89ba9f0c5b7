import type { LockStore } from '../store/lock-store.js';
import { Login, type Secret } from '../store/redis/login/login.js';
import { RedisLockStore } from '../store/redis/redis.store.js';
import { RedlockLockStore } from '../store/redlock/redlock.store.js';
import type { ClientSource } from './messages.js';
import { trust } from './trusted-certificates.js';

/** Connects the watchdog thread to the servers of a client. */
export function openStore(source: ClientSource, secretOf: (node: number) => Promise<Secret | undefined>): LockStore {
  const { connection, nodes = [], prefix, commandTimeoutMs, nodeTimeoutMs, fencing } = source;
  trust(source.certificates);
  // The owner has the same connections, and reports their problems.
  const warnings = { warn: (): void => undefined };
  const options = { prefix, commandTimeoutMs, warnings };
  const loginOf = (node: number): Login => new Login(async () => secretOf(node), warnings);
  if (connection) return new RedisLockStore({ ...options, connection, login: loginOf(0) });
  const logins = nodes.map((_, node) => loginOf(node));
  return new RedlockLockStore({ ...options, nodeTimeoutMs, fencing, nodes: [...nodes], logins });
}
