// Nobody repeats an event, so its work waits longer for a lock than other calls do. A locked handler has no limit at all.
import { elapsedSince, type Moment } from '../../shared/clock.js';
import { time } from '../../shared/time.js';
import type { Warnings } from '../../shared/warnings.js';
import type { LockStore } from '../../store/lock-store.js';
import type { FailureLog } from '../failure-log.js';
import type { Retainer } from '../holding/retainer.js';
import { currentEvent, eventStep, retainerContext, runningScopes } from '../holding/scope-context.js';
import type { LockSettings } from '../model/settings.js';
import { ThrottledLog } from '../observing/throttled-log.js';
import { BacklogLimit } from './backlog-limit.js';

/** How long the work of an event waits for a lock where it needs a limit, in ms. */
const EVENT_WAIT_MS = 60_000;

/** How long it waits once the backlog is full, in ms. The default wait would keep seconds' worth of payloads. */
const SHED_WAIT_MS = 250;

interface Deps {
  readonly store: LockStore;
  readonly requests: { readonly size: number };
  readonly failures: FailureLog;
  readonly retainer: Retainer;
  readonly warnings: Warnings;
}

/** Decides how long the work of an event waits, if it has no `wait` of its own. */
export class EventWaits {
  private readonly log: ThrottledLog;
  /** Node keeps it until it is closed, so it is only created by an event, and for a store that can fail. */
  private limit: BacklogLimit | undefined;
  private needsLimit: boolean;

  constructor(private readonly deps: Deps) {
    this.log = new ThrottledLog(deps.warnings, 'EVENT_BACKLOG');
    this.needsLimit = !deps.store.neverFails;
  }

  /** Returns the settings of a call with the wait that applies to it now. */
  apply(settings: LockSettings): LockSettings {
    if (settings.isEventHandler)
      return this.isBacklogged() ? { ...settings, waitMs: SHED_WAIT_MS, isEventHandler: false } : settings;
    const event = currentEvent();
    // These callers leave the work to the holder.
    if (!event || settings.optional || settings.waitMs === 0) return settings;
    // It counts from the event, because a timer or a server that a listener starts inherits that event for good.
    const waitMs = Math.floor(EVENT_WAIT_MS - elapsedSince(event.at));
    if (waitMs <= settings.waitMs || !this.deps.retainer.canWaitLong()) return settings;
    return { ...settings, waitMs: this.isBacklogged() ? Math.min(SHED_WAIT_MS, settings.waitMs) : waitMs };
  }

  close(): void {
    this.needsLimit = false;
    this.limit?.close();
  }

  /** Whether so many calls wait for a failing store that more could use up the memory. That is logged. */
  private isBacklogged(): boolean {
    const { requests, failures } = this.deps;
    if (this.needsLimit) this.limit ??= new BacklogLimit(requests, () => failures.isFaultKnown());
    if (!this.limit?.isReached) return false;
    this.log.log(
      '',
      (more) =>
        `${requests.size} calls are waiting for Redis, so further events wait only briefly, and can be ` +
        `lost. Use an outbox or a job queue for work that must happen.${more}`,
    );
    return true;
  }
}

/**
 * Settles like the wait of an event handler. A holder can await a handler that needs its lock, or that of another such
 * holder, and only a timeout ends that. So this calls `timeOut`, which must end the wait, if a holder may still await
 * the handler after {@link EVENT_WAIT_MS}. A transaction may get its first lock later, so that check is repeated.
 */
export function limitWhileAwaited<T>(waiting: Promise<T>, since: Moment, caller: { timeOut(): void }): Promise<T> {
  const step = eventStep();
  const holders = runningScopes().filter(({ enteredAt }) => enteredAt > step);
  const retained = retainerContext();
  if (holders.length === 0 && !retained) return waiting;
  const check = (): void => {
    if (holders.some(({ running, isIdle }) => running && !isIdle) || retained?.keepsLocksSince(step)) caller.timeOut();
    else timer = time.setTimeout(check, EVENT_WAIT_MS);
  };
  let timer = time.setTimeout(check, EVENT_WAIT_MS - (elapsedSince(since) % EVENT_WAIT_MS));
  return waiting.finally(() => time.clearTimeout(timer));
}
