import { elapsedSince, now, type Moment } from '../../shared/clock.js';
import type { Deadlines } from '../../shared/deadlines.js';
import { isLockError, LockArgumentError, LockBusyError, type LockError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import type { Hold } from '../holding/hold.js';
import type { HoldKeeper } from '../holding/hold-keeper.js';
import type { Mutex } from '../holding/mutex.js';
import type { Retainer } from '../holding/retainer.js';
import { findScope, findScopeToEnter } from '../holding/scope-context.js';
import type { ScopeHandle } from '../holding/scope-handle.js';
import { fitsBeside, isAwaitedNow, untilAwaitedBy } from './inherited-calls.js';
import type { KeyName } from '../model/key-name.js';
import { lockTimeoutError, tooManyWaitersError, noReplyError } from '../busy-and-timeout-errors.js';
import { restOfWait, type ClientSettings, type LockSettings } from '../model/settings.js';
import { covers, deadlockReason } from '../model/shares.js';
import type { PendingRequests } from '../pending-requests.js';
import { LockRequest } from '../waiting/request.js';
import type { LockScope } from '../holding/lock-scope.js';

/** Whether the lock would have ended by now, if a retainer didn't keep it. */
function isOnlyKept({ isRetained, parent }: LockScope): boolean {
  return isRetained && !parent;
}

interface Deps {
  readonly keeper: HoldKeeper;
  readonly retainer: Retainer;
  readonly requests: PendingRequests;
  readonly deadlines: Deadlines;
  readonly settings: ClientSettings;
  readonly acquire: (key: KeyName, settings: LockSettings) => Promise<ScopeHandle>;
}

/**
 * Decides who may re-enter a lock, and lets them in. A call may if all of this holds:
 * 1. It runs inside a scope on its key that covers its share, and hasn't set `reentrant: false`: {@link scopeFor}.
 * 2. That scope awaits it, unless it has set `reentrant: true`, the lock is a read lock, or the scope is kept by a
 *    transaction that admits it: {@link untilAwaited}.
 * 3. It's the turn of this call among the parallel ones in that scope: {@link takeTurn}.
 */
export class Reentry {
  constructor(private readonly deps: Deps) {}

  /**
   * Returns the nearest scope around the caller that covers the share it wants, or undefined if the caller has to
   * acquire a new lock.
   */
  scopeFor(key: KeyName, { reentrant, share }: LockSettings): LockScope | undefined {
    if (reentrant === false) return undefined;
    return findScopeToEnter(key.text, ({ hold }) => this.isHoldOn(hold, key) && covers(hold.share, share));
  }

  /**
   * Returns the error for a call that would wait forever for permits that its own caller holds, or undefined if it can
   * wait.
   */
  deadlockError(key: KeyName, settings: LockSettings): LockArgumentError | undefined {
    const nearest = findScopeToEnter(key.text, ({ hold }) => this.isHoldOn(hold, key));
    if (!nearest || this.scopeFor(key, settings)) return undefined;
    const { share } = nearest.hold;
    const why = share || settings.share ? deadlockReason(share, settings.share) : undefined;
    return why === undefined ? undefined : new LockArgumentError(`Lock "${key.text}": ${why}.`, key.text);
  }

  /** Re-enters a scope. If its lock ends while the caller waits for its turn, the caller acquires a new one. */
  async reenter(request: LockRequest, parent: LockScope): Promise<ScopeHandle> {
    const { key, settings } = request;
    const { requests, acquire } = this.deps;
    try {
      if (fitsBeside(parent, settings) && !(await isAwaitedNow(parent))) {
        // It must not queue for a permit: its holder may await it later, and all holders would then wait for each other.
        const retryDeadlineMs = request.remainingMs;
        const attempt = { ...settings, reentrant: false, waitMs: 0, retryDeadlineMs, skipsRefusalEvent: true };
        const own = await acquire(key, attempt).catch(() => undefined);
        if (own) return own;
        if (request.remainingMs <= 0) throw noReplyError(key.text, request.elapsedMs);
      }
      return (await this.enter(request, parent)) ?? (await requests.enqueue(request, now()));
    } catch (error) {
      if (isLockError(error)) requests.finish(request, error);
      throw error;
    } finally {
      requests.finish(request);
    }
  }

  /** Lets a caller of several keys wait for the holder of one of them first, while it has none of the others. */
  untilKeyAwaited(key: KeyName, settings: LockSettings, started: Moment): Promise<unknown> | undefined {
    const scope = this.scopeFor(key, settings);
    if (!scope || fitsBeside(scope, settings)) return undefined;
    const waitMs = restOfWait(settings, elapsedSince(started));
    const request = new LockRequest(key, { ...settings, waitMs }, this.deps.deadlines);
    return Promise.resolve(this.untilAwaited(request, scope)).finally(() => request.dispose());
  }

  /**
   * Waits until the call that the caller runs inside awaits it, and resolves with false if that call ends or loses its
   * lock first. Returns undefined if the caller may enter in any case.
   * @throws LockBusyError, LockTimeoutError
   */
  private untilAwaited(request: LockRequest, parent: LockScope): Promise<boolean> | undefined {
    if (request.settings.reentrant || parent.hold.isRead) return undefined;
    const holder = findScope(({ hold }) => hold === parent.hold);
    // Without a running call, only a transaction keeps the lock.
    if (!holder && !parent.awaiter && this.deps.retainer.admits(parent)) return undefined;
    // The caller only passes through a parked scope, so the kept one around it decides.
    const outer = !holder && parent.isParked ? parent.parent : undefined;
    if (outer?.isRetained && outer.running) return this.untilAwaited(request, outer);
    return untilAwaitedBy(holder ?? parent, request, this.deps.settings.slowWaitMs);
  }

  /** Returns undefined if the caller has to acquire the lock instead. */
  private async enter(request: LockRequest, nearest: LockScope): Promise<ScopeHandle | undefined> {
    const { key, settings } = request;
    // If one scope ends while the caller waits, another one around it, or a transaction, may still hold the lock.
    for (let scope: LockScope | undefined = nearest; scope; scope = this.scopeFor(key, settings)) {
      request.throwIfStopped();
      const waiting = this.untilAwaited(request, scope);
      const isAwaited = !waiting || (await waiting);
      if (!isAwaited && scope.hold.isLost) break;
      if (!isAwaited) continue;
      if (this.scopeFor(key, settings) !== scope) {
        // The writer may have become a reader before it awaited this call.
        const refusal = this.deadlockError(key, settings);
        if (refusal) throw refusal;
        continue;
      }
      const handle = await this.enterThrough(scope, request);
      if (handle) return handle;
    }
    return undefined;
  }

  /** Returns undefined if the scope ended while the caller waited for its turn. */
  private async enterThrough(parent: LockScope, request: LockRequest): Promise<ScopeHandle | undefined> {
    const { hold } = parent;
    const mutex = parent.getNestedMutex();
    hold.throwIfLost();
    if (!hold.isRead) await this.takeTurn(mutex, hold, request);
    if (!parent.running) {
      mutex.leave();
      return undefined;
    }
    // The writer may have become a reader while this call waited for its turn.
    const refusal = hold.share ? this.deadlockError(request.key, request.settings) : undefined;
    if (refusal) {
      mutex.leave();
      throw refusal;
    }
    // Enter first, so that the lock stays held during the command, even if all other scopes end.
    const handle = this.deps.keeper.openScope(hold, request.settings, parent);
    try {
      hold.throwIfLost();
      if (isOnlyKept(parent)) await this.awaitCooldown(hold, request);
      await this.adjustLease(hold, request, isOnlyKept(parent));
      return handle;
    } catch (error) {
      await handle.release();
      throw error;
    }
  }

  private isHoldOn(hold: Hold, key: KeyName): boolean {
    return hold.owner === this.deps.keeper && hold.owner.isEnabled && hold.key.text === key.text;
  }

  /** The previous call has ended, so its `minHold` applies as it does to any other caller. */
  private async awaitCooldown({ cooldownMs, key, lease }: Hold, request: LockRequest): Promise<void> {
    if (cooldownMs === 0) return;
    if (request.settings.waitMs === 0) throw new LockBusyError(key.text, undefined, lease.holder);
    let timer: NodeJS.Timeout | undefined;
    const cooldown = new Promise((resolve) => (timer = time.setTimeout(() => resolve(undefined), cooldownMs)));
    await request
      .race(cooldown, (waitedMs) => lockTimeoutError(request, [], waitedMs, lease.holder, 1))
      .finally(() => time.clearTimeout(timer));
  }

  /** Restarts a fixed lease, and applies a longer `minHold`. */
  private async adjustLease(hold: Hold, request: LockRequest, isNextCall: boolean): Promise<void> {
    const wantedMs = request.settings.minHoldMs;
    const minHoldMs = wantedMs && wantedMs + (isNextCall ? Math.floor(hold.heldMs) : 0);
    const isLonger = minHoldMs > hold.minHoldMs;
    const { renew, ttlMs } = hold.settings;
    if (renew && !isLonger) return;
    const changed = this.deps.keeper.commands.extend(hold, isLonger ? Math.max(ttlMs, minHoldMs) : ttlMs);
    await request.race(changed, (waitedMs) => noReplyError(hold.key.text, waitedMs));
    hold.minHoldMs = Math.max(hold.minHoldMs, minHoldMs);
  }

  /** Waits for a turn among the parallel calls in one scope. */
  private async takeTurn(mutex: Mutex, hold: Hold, request: LockRequest): Promise<void> {
    const { key, settings } = request;
    const { holder } = hold.lease;
    if (mutex.isLocked && settings.waitMs === 0) throw new LockBusyError(key.text, undefined, holder);
    if (mutex.isLocked && mutex.waiterCount >= settings.maxWaiters)
      throw tooManyWaitersError(key, mutex.waiterCount, settings, holder);
    const createTimeoutError = (waitedMs: number): LockError =>
      lockTimeoutError(
        request,
        request.enclosingHolds?.() ?? [],
        waitedMs,
        holder,
        Math.max(1, mutex.waiterCount),
        this.deps.retainer.explainTimeout(key, hold),
      );
    await mutex.enter(request, createTimeoutError);
  }
}
