import { forRootOf } from '../service/lock-service-token.js';
import { LockService } from '../service/lock.service.js';

/** The lock services of one application. */
export class LockInstances {
  private readonly names = new Map<LockService, string | undefined>();
  private starting = 0;

  /** Adds a service, unless a test has replaced it with a mock. Logs a warning if it duplicates another one. */
  add(locks: unknown, name: string | undefined): void {
    if (!(locks instanceof LockService) || this.names.has(locks)) return;
    const { prefix } = locks.parts.settings;
    if ([...this.names].some(([other, its]) => its === name && other.parts.settings.prefix === prefix)) {
      locks.logger.warn(
        `${forRootOf(name)} is imported more than once. On the same Redis, a nested call from one module into another can wait for its own lock. ` +
          'Import it once, in the root module, or give each import its own "name".',
      );
    }
    this.names.set(locks, name);
  }

  /** Counts the modules that have been initialized, but not yet bootstrapped. */
  countStarting(change: 1 | -1): void {
    this.starting += change;
    for (const { tasks } of this.names.keys()) tasks.isStarting = this.starting > 0;
  }

  /** Runs a step for all services at once. */
  async each(step: (locks: LockService) => Promise<void>): Promise<void> {
    await Promise.all([...this.names.keys()].map(step));
  }
}
