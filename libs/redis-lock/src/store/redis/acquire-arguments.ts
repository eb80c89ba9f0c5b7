import { LockUnavailableError } from '../../shared/lock.errors.js';
import { UNSEEN } from '../layout.js';
import type { AcquireCommand, QueueRequest } from '../lock-store.js';

/** The error for a command that reached the store after its deadline. */
export function tooLateError({ key, withinMs }: AcquireCommand): LockUnavailableError {
  const what = `Redis received the command more than ${Math.round(withinMs)} ms after it was sent`;
  return new LockUnavailableError(key, what, { mayHaveRun: false, late: true });
}

/** The script argument for a place in the queue: its arrival number, or '0' for a new place. */
export function toArrivalArg({ arrival }: QueueRequest): string {
  return arrival === undefined ? '0' : String(arrival);
}

/** The script argument that says whether the store can detect the member's inbox. */
export function toUnseenArg({ unseen }: QueueRequest): string {
  return unseen ? UNSEEN : '';
}
