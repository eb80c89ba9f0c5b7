import type { LockUnavailableError } from '../../shared/lock.errors.js';
import { Retries } from '../commands/retries.js';
import { isQueuing, type LockSettings } from '../model/settings.js';
import { Contender, type ContenderOwner, type ContenderDeps } from './contender.js';
import type { LockRequest } from './request.js';

/** Stands for a single request, which is fair or asks only once. */
export class OwnContender extends Contender {
  private retries: Retries | undefined;

  constructor(
    deps: ContenderDeps,
    owner: ContenderOwner,
    readonly request: LockRequest,
  ) {
    super(deps, owner, request.key.text, isQueuing(request.settings));
  }

  /** A single attempt is repeated under the same member, so it finds a lock whose answer was lost to be its own. */
  protected override pauseAfter(reason: LockUnavailableError): number | undefined {
    if (this.queues) return super.pauseAfter(reason);
    const { settings } = this.request;
    const started = settings.firstAsked ?? this.request.started;
    this.retries ??= new Retries(this.deps.settings.commandTimeoutMs, started, settings.retryMs);
    return this.retries.pauseAfter(reason);
  }
}

/** The only request that a contender stands for. Undefined if it stands for whichever comes first. */
export function onlyFor(contender: Contender | undefined): LockRequest | undefined {
  return contender instanceof OwnContender ? contender.request : undefined;
}

/** The requests that a contender stands for. Without one of its own, it stands for `others`. */
export function standsFor(contender: Contender, others: () => readonly LockRequest[]): readonly LockRequest[] {
  const only = onlyFor(contender);
  return only ? [only] : others();
}

/** Whether a request has a contender of its own: it is fair, or asks for permits only once. */
export function needsOwnContender(settings: LockSettings): boolean {
  return isQueuing(settings) ? settings.fair : settings.share !== undefined;
}
