import type { LockHealth, LockProblem } from '../../shared/health.js';
import { LockKey } from '../key/lock-key.js';
import {
  resolveForceOptions,
  resolveListOptions,
  type ForceReleaseOptions,
  type ListOptions,
} from '../options/admin-options.js';
import { resolveHealthOptions, type HealthOptions } from '../options/health-options.js';
import { LockRunner } from '../running/lock-runner.js';
import { adminOf } from './admin-of.js';
import { reportForcedRelease, type ForcedRelease } from './forced-release.js';
import { detailsOf, type LockDetails } from './lock-details.js';
import { listLocks, type LockPage } from './lock-page.js';
import { toLockStats, type LockStats } from './lock-stats.js';
import { warnIfMeantAsSeconds } from '../../shared/duration-unit-warning.js';

const SHUTDOWN: LockProblem = {
  reason: 'shutdown',
  message: 'This process is shutting down. Send new work to another node.',
};

/** The part of a lock client that shows what is going on, and takes locks away. */
export abstract class LockInspector extends LockRunner {
  /**
   * Whether the key is locked right now. The answer may be stale by the time you get it, so don't base decisions on it.
   * To decide, use `tryAcquire`.
   * @throws LockUnavailableError, LockShutdownError, LockArgumentError.
   */
  async isLocked(key: string | LockKey): Promise<boolean> {
    const { text } = LockKey.of(key);
    return (await this.ask(text, () => this.deps.store.inspect(text))).status === 'held';
  }

  /**
   * Who holds a key and who waits for it: on which machine, in which process and since when. Works for every kind of
   * lock. A free key has no holders. The answer may be stale by the time you get it.
   * @throws LockUnavailableError, LockShutdownError. LockArgumentError, also if the store can't tell.
   */
  async inspect(key: string | LockKey): Promise<LockDetails> {
    const { text } = LockKey.of(key);
    const admin = adminOf(this.deps.store, text);
    return detailsOf(await this.ask(text, async () => admin.describe(text), true));
  }

  /**
   * The keys that are locked right now, one page at a time and in no particular order. Redis isn't blocked, however many
   * there are.
   * @param options `match`: what the keys look like, such as `order:*`. `limit`: how many, 100 by default. `cursor`: of
   * the page before.
   * @throws LockUnavailableError, also if this user may not run `SCAN`. LockShutdownError. LockArgumentError for an
   * invalid option, and if the store can't tell.
   */
  async list(options: ListOptions = {}): Promise<LockPage> {
    const listOptions = resolveListOptions(options);
    const admin = adminOf(this.deps.store, listOptions.match);
    return listLocks(listOptions, async (command) =>
      this.ask(listOptions.match, async () => admin.list(command), true),
    );
  }

  /**
   * Takes a lock away from whoever holds it, and gives it to the next in the queue. The holder is sent a notice: its
   * signal aborts, and the lock counts as lost with the reason `forced`. Its work doesn't end by itself, so two callers
   * may work at the same time, unless the resource compares fencing tokens.
   * @param options `member`: removes only this holder or waiting member. `by`: who does it, for the logs.
   * @returns who has lost the lock, and whether it could be told. Nothing happens to a free key.
   * @throws LockUnavailableError, LockShutdownError. LockArgumentError, also if the store can't do it.
   */
  async forceRelease(key: string | LockKey, options: ForceReleaseOptions = {}): Promise<ForcedRelease> {
    const name = LockKey.of(key);
    const { by, member } = resolveForceOptions(options, name.text);
    const admin = adminOf(this.deps.store, name.text);
    // Only once: a second command could take the lock from the next holder.
    const reply = await this.ask(name.text, async () => admin.force({ key: name.text, member, by }), true);
    return reportForcedRelease(this, name, by, reply);
  }

  /**
   * What the locks of this process do, and which templates and keys its callers wait for most. Doesn't ask Redis. Other
   * processes have their own figures; {@link list} shows the locks of all of them.
   */
  stats(): LockStats {
    return toLockStats(this.engine.monitor.counts, this.engine.activities());
  }

  /**
   * Finds out whether this client can acquire locks, and what is wrong. It asks Redis once, changes nothing, and
   * resolves within its time limit whatever happens. Once a shutdown has begun, the status is `down`.
   * @throws LockArgumentError for an invalid option.
   */
  async health(options: HealthOptions = {}): Promise<LockHealth> {
    const { timeoutMs } = resolveHealthOptions(options, this.deps.settings.commandTimeoutMs);
    warnIfMeantAsSeconds(this.warnings, options, 'health');
    if (!this.engine.isShuttingDown) return this.engine.health.check(timeoutMs);
    return { status: 'down', roundTripMs: undefined, problems: [SHUTDOWN] };
  }
}
