import type { LockUnavailableError } from '../../shared/lock.errors.js';
import { RetryPolicy } from '../commands/retries.js';
import { isQueuing, type LockSettings } from '../model/settings.js';
import { Contender, type ContenderOwner, type ContenderDeps } from './contender.js';
import type { LockRequest } from './request.js';

/** Stands for a single request, which is fair or asks only once. */
export class DedicatedContender extends Contender {
  private retryPolicy: RetryPolicy | undefined;

  constructor(
    deps: ContenderDeps,
    owner: ContenderOwner,
    readonly request: LockRequest,
  ) {
    super(deps, owner, request.key.text, isQueuing(request.settings));
  }

  /** A single attempt is repeated under the same member, so it finds a lock whose answer was lost to be its own. */
  protected override retryDelayAfter(reason: LockUnavailableError): number | undefined {
    if (this.shouldQueue) return super.retryDelayAfter(reason);
    const { settings } = this.request;
    const started = settings.firstRequestedAt ?? this.request.started;
    this.retryPolicy ??= new RetryPolicy(this.deps.settings.commandTimeoutMs, started, settings.retryMs);
    return this.retryPolicy.nextDelayMs(reason);
  }
}

/** The only request that a contender stands for. Undefined if it stands for whichever comes first. */
export function dedicatedRequestOf(contender: Contender | undefined): LockRequest | undefined {
  return contender instanceof DedicatedContender ? contender.request : undefined;
}

/** The requests that a contender stands for. Without one of its own, it stands for `others`. */
export function requestsOf(contender: Contender, others: () => readonly LockRequest[]): readonly LockRequest[] {
  const request = dedicatedRequestOf(contender);
  return request ? [request] : others();
}

/** Whether a request has a contender of its own: it is fair, or asks for permits only once. */
export function needsDedicatedContender(settings: LockSettings): boolean {
  return isQueuing(settings) ? settings.fair : settings.share !== undefined;
}
