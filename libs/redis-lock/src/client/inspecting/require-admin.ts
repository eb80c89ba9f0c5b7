import { LockArgumentError } from '../../shared/lock.errors.js';
import type { LockAdmin, LockStore } from '../../store/lock-store.js';

/**
 * Returns the store's `admin` capability, which lists locks and force-releases them.
 * @throws LockArgumentError if the store has none.
 */
export function requireAdmin({ admin }: LockStore, lock: string): LockAdmin {
  if (admin) return admin;
  throw new LockArgumentError(
    `Lock "${lock}": this store cannot list or force-release locks; implement its "admin" capability.`,
    lock,
  );
}
