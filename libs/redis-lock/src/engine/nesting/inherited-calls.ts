// A timer, a listener or a call without `await` inherits the holder's async context just like an awaited call, but
// must not run beside the holder. So the context alone lets no call in.
import { LockBusyError, type LockError } from '../../shared/lock.errors.js';
import { time } from '../../shared/time.js';
import { lockTimeoutError, tooManyWaitersError } from '../busy-and-timeout-errors.js';
import { isAwaitedBy, untilHandlersAttached } from '../holding/awaiter.js';
import type { LockScope, WaitingCalls } from '../holding/lock-scope.js';
import { nextStep } from '../holding/logical-clock.js';
import { labelOf } from '../model/key-name.js';
import { LONG_HOLD_MS, type LockSettings } from '../model/settings.js';
import { deadlockReason, modeOf } from '../model/shares.js';
import type { LockRequest } from '../waiting/request.js';

/** The longest pause between two looks at a call, in ms. Each waiting call adds 1 ms, which bounds their total cost. */
const MAX_PAUSE_MS = 250;

/** How many of the oldest waiting calls look again after each nested call. Each look costs a stack trace. */
const MAX_LOOKS = 32;

/** A call that waits until a scope awaits it, or ends. */
interface InheritedCall {
  /** The step at which it began to wait. */
  readonly startedAt: number;
  /** The scope has ended. */
  wake(): void;
  /** The scope may be about to await the call. */
  lookSoon(): void;
}

class InheritedCalls implements WaitingCalls {
  readonly waiting = new Set<InheritedCall>();
  /** When the call that was let in last had begun to wait. */
  lastAwaitedAt = 0;

  onScopeEnded(): void {
    for (const call of this.waiting) call.wake();
  }

  onNestedCallEnded(): void {
    let looks = 0;
    for (const call of this.waiting) {
      const isAfterLast = call.startedAt > this.lastAwaitedAt;
      if (++looks <= MAX_LOOKS || isAfterLast) call.lookSoon();
      if (looks >= MAX_LOOKS && isAfterLast) break;
    }
  }
}

/**
 * Resolves with true once a holder awaits the call, which it may also do later. Resolves with false once the holder has
 * ended or lost its lock. Meanwhile the call is in no queue, so it isn't listed as a waiter.
 * @param slowWaitMs when a call that still waits logs the remedy, in case its holder awaits it unseen.
 * @throws what a caller that waits for a busy lock would get.
 */
export async function untilAwaitedBy(holder: LockScope, request: LockRequest, slowWaitMs: number): Promise<boolean> {
  const { key, settings } = request;
  const { hold } = holder;
  if (await isAwaitedNow(holder)) return true;
  request.inheritedFrom = hold;
  const inherited = (holder.waitingCalls ??= new InheritedCalls()) as InheritedCalls;
  const { waiting } = inherited;
  const ahead = waiting.size;
  const createTimeoutError = (waitedMs: number): LockError => {
    const cause = { text: logRemedy(holder, request), isCertain: true, isLogged: true };
    return lockTimeoutError(request, [], waitedMs, hold.lease.holder, waiting.size, cause);
  };
  let timer: NodeJS.Timeout | undefined;
  let resume: () => void;
  let pauseMs = 1;
  const call: InheritedCall = {
    startedAt: nextStep(),
    wake: () => resume(),
    lookSoon: () => {
      // Fake timers don't stop this pause, so a test needn't advance them for a call that is awaited next.
      if (pauseMs > 0) void time.pause(1).then(resume);
      pauseMs = 0;
    },
  };
  waiting.add(call);
  try {
    for (let isFirst = true; holder.running && !hold.checkLoss(); isFirst = false) {
      // Even a single attempt pauses once, so that a loop of them lets the event loop turn.
      const pause = new Promise<void>((resolve) => (timer = time.setTimeout((resume = resolve), pauseMs)));
      if (isFirst) call.lookSoon();
      await request.race(pause, createTimeoutError).finally(() => time.clearTimeout(timer));
      if (!holder.running) break;
      if (mayEnter(holder)) {
        inherited.lastAwaitedAt = call.startedAt;
        return true;
      }
      if (settings.waitMs === 0 || ahead >= settings.maxWaiters) {
        const remedy = logRemedy(holder, request);
        throw settings.waitMs && settings.maxWaiters
          ? tooManyWaitersError(key, ahead, settings, hold.lease.holder)
          : new LockBusyError(key.text, undefined, hold.lease.holder, remedy);
      }
      if (request.elapsedMs >= Math.min(slowWaitMs, LONG_HOLD_MS)) logRemedy(holder, request);
      pauseMs = Math.min(2 * pauseMs || 1, MAX_PAUSE_MS + waiting.size);
    }
    return false;
  } finally {
    waiting.delete(call);
  }
}

/** Whether a holder awaits the call already. */
export async function isAwaitedNow(holder: LockScope): Promise<boolean> {
  await untilHandlersAttached();
  return mayEnter(holder);
}

/** Whether a call that isn't awaited may take permits of its own, because the semaphore is large enough for both. */
export function fitsBeside({ hold }: LockScope, { reentrant, share }: LockSettings): boolean {
  return !reentrant && modeOf(hold.share) === 'semaphore' && deadlockReason(hold.share, share) === undefined;
}

function mayEnter({ running, isIdle, awaiter }: LockScope): boolean {
  return running && (isIdle || isAwaitedBy(awaiter));
}

/** Returns the remedy for the error. It's logged too, because a skip or a 429 doesn't show that text. */
function logRemedy({ hold, caller, isRetained }: LockScope, { key, settings }: LockRequest): string {
  const outer = caller?.name ?? 'the holder';
  const why = isRetained
    ? `needs the lock of ${outer}, which lasts until a transaction ends, but the library can't see that the ` +
      'transaction awaits the call. If the transaction does await the call'
    : `was started inside the lock of ${outer}, but the library can't see that the lock's holder awaits the call. ` +
      'Only an awaited call re-enters a lock. If you do await the call, as through RxJS or a callback';
  const remedy =
    `${settings.callerName ?? 'This call'} ${why}, give the call "reentrant: true". Otherwise the call has to wait ` +
    'for the lock: give it "reentrant: false" to confirm that. If a mock such as vi.fn() hides the await, set ' +
    `"reentrant: true" only on the test's module.`;
  const once = settings.callerName ?? labelOf(key);
  hold.owner.warnings.warn('NESTED_CALL_REFUSED', `Lock "${key.text}": ${remedy}`, { once });
  return remedy;
}
