import { LockUnavailableError } from '../../shared/lock.errors.js';
import { UNSEEN } from '../layout.js';
import type { AcquireCommand, QueueRequest } from '../lock-store.js';

/** The error for a command that the store received after its time. */
export function tooLateError({ key, withinMs }: AcquireCommand): LockUnavailableError {
  const what = `Redis received the command more than ${Math.round(withinMs)} ms after it was sent`;
  return new LockUnavailableError(key, what, { mayHaveRun: false, late: true });
}

/** A place in the queue, as the scripts take it: its arrival number, or '0' for a new one. */
export function toArrivalArg({ arrival }: QueueRequest): string {
  return arrival === undefined ? '0' : String(arrival);
}

/** Tells the scripts whether the store can see the member's inbox. */
export function toUnseenArg({ unseen }: QueueRequest): string {
  return unseen ? UNSEEN : '';
}
