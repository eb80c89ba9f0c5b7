import { statusOf, type LockHealth, type LockProblem } from '../shared/health.js';
import type { LockStore, PingReply } from '../store/lock-store.js';
import type { WithCommandTimeout } from './commands/command-timeout.js';
import type { RenewalLag } from './holding/renewal-lag.js';
import { time } from '../shared/time.js';

/** The key to inspect on a store without `ping`. It doesn't matter whether a lock of this name exists. */
const PROBE_KEY = 'nestjs-redis-lock:health';

const UNREACHABLE: LockProblem = {
  reason: 'unreachable',
  message: 'The lock store did not respond. Check the store and the network.',
};

/** Checks the health of a client's store and renewals. */
export class EngineHealth {
  constructor(
    private readonly store: LockStore,
    private readonly withCommandTimeout: WithCommandTimeout,
    private readonly measureLag: () => RenewalLag,
  ) {}

  /** Pings the store. Never rejects, and resolves after `timeoutMs` at the latest. */
  async check(timeoutMs: number): Promise<Omit<LockHealth, 'watchdog'>> {
    const { roundTripMs, problems } = await this.ping(timeoutMs);
    const all = [...problems, ...this.renewalProblems()];
    return { status: statusOf(all), roundTripMs, problems: all };
  }

  /** Returns the problems that are known right now, without sending a command. */
  problems(): readonly LockProblem[] {
    return [...(this.store.problems?.() ?? []), ...this.renewalProblems()];
  }

  /** Returns how overdue the most urgent renewal is, in ms; 0 if none is. */
  renewalLag(): number {
    return this.measureLag().lagMs;
  }

  private async ping(timeoutMs: number): Promise<PingReply> {
    const sentAt = time.now();
    const send = async (): Promise<PingReply> => {
      if (this.store.ping) return this.store.ping(timeoutMs);
      await this.store.inspect(PROBE_KEY);
      return { roundTripMs: time.now() - sentAt, problems: [] };
    };
    return this.withCommandTimeout(PROBE_KEY, send(), timeoutMs).catch(() => ({
      roundTripMs: undefined,
      problems: [UNREACHABLE],
    }));
  }

  private renewalProblems(): readonly LockProblem[] {
    const { endangered } = this.measureLag();
    if (endangered === 0) return [];
    const who = endangered === 1 ? '1 lock is' : `${endangered} locks are`;
    const message = `${who} overdue for renewal and may be lost. Check for a slow Redis or a blocked event loop.`;
    return [{ reason: 'renewal_overdue', message }];
  }
}
