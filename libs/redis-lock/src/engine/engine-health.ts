import { statusOf, type LockHealth, type LockProblem } from '../shared/health.js';
import type { LockStore, PingReply } from '../store/lock-store.js';
import type { WithCommandTimeout } from './commands/command-timeout.js';
import type { RenewalLag } from './holding/renewal-lag.js';
import { time } from '../shared/time.js';

/** Free, as long as nobody has a lock of this name. It doesn't matter if somebody does. */
const PROBE_KEY = 'nestjs-redis-lock:health';

const UNREACHABLE: LockProblem = {
  reason: 'unreachable',
  message: 'The lock store did not respond. Check the store and the network.',
};

/** Knows what is wrong with the locks of a client. */
export class EngineHealth {
  constructor(
    private readonly store: LockStore,
    private readonly inTime: WithCommandTimeout,
    private readonly measureLag: () => RenewalLag,
  ) {}

  /** Asks the store. Never rejects, and resolves after `timeoutMs` at the latest. */
  async check(timeoutMs: number): Promise<LockHealth> {
    const { roundTripMs, problems } = await this.ping(timeoutMs);
    const all = [...problems, ...this.renewalProblems()];
    return { status: statusOf(all), roundTripMs, problems: all };
  }

  /** Returns what is wrong right now, as far as it's known. Doesn't ask the store. */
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
    return this.inTime(PROBE_KEY, send(), timeoutMs).catch(() => ({ roundTripMs: undefined, problems: [UNREACHABLE] }));
  }

  private renewalProblems(): readonly LockProblem[] {
    const { endangered } = this.measureLag();
    if (endangered === 0) return [];
    const who = endangered === 1 ? '1 lock is' : `${endangered} locks are`;
    const message = `${who} overdue for renewal and may be lost. Check for a slow Redis or a blocked event loop.`;
    return [{ reason: 'renewal_overdue', message }];
  }
}
