/** The actions that the page can request, and their responses. The page imports this file too; see frames.ts. */
import type { Problem, TaskRow } from './frames.js';

type Pause = NonNullable<TaskRow['pause']>;

/** The body of any POST. */
export type ActionRequest = ReleaseRequest | EndRequest | TaskRequest;

/** The body of a POST that force-releases a lock. */
export interface ReleaseRequest {
  readonly action: 'release';
  readonly key: string;
  /** Removes only this holder or waiter. A caller that has acquired the lock in the meantime keeps it. */
  readonly member?: string;
  /** Whether the page showed the member as a waiter. If it holds the lock by now, nothing is changed. */
  readonly isWaiter?: boolean;
}

/** The response to a {@link ReleaseRequest}. */
export interface ReleaseResponse {
  /** The holders that lost the lock. `told` says whether a holder's process was notified. */
  readonly released: readonly { readonly member: string; readonly told: boolean }[];
  /** The members that were removed from the queue. */
  readonly removed: readonly string[];
}

/**
 * The body of a POST that ends a cooldown or a hand-off. It isn't a release without a member, because that would take the
 * lock from the next holder.
 */
export type EndRequest =
  | { readonly action: 'endHandOff'; readonly key: string; readonly token: number }
  | {
      readonly action: 'endCooldown';
      readonly key: string;
      /** What is left of the cooldown that the page showed, in ms. A later cooldown isn't ended. */
      readonly restMs: number;
    };

/** The response to an {@link EndRequest}. */
export interface EndResponse {
  /** False if it was already over. */
  readonly isEnded: boolean;
}

/** The body of a POST that runs, pauses or resumes the named task. */
export type TaskRequest =
  | { readonly action: 'run'; readonly task: string; readonly tick?: number | undefined }
  | (PauseChange & { readonly action: 'pause'; readonly until?: string | undefined })
  | (PauseChange & { readonly action: 'resume' });

interface PauseChange {
  readonly task: string;
  /** The pause that the page showed, or null for none. If it's given and the task has another, nothing is changed. */
  readonly seen?: Pause | null | undefined;
}

/** The response to a {@link TaskRequest}. For a run, it's sent as soon as the run begins. */
export interface TaskResponse {
  /** Where the run began; absent if the task's lock was taken, and for other actions. */
  readonly started?: { readonly host: string; readonly pid: number };
  /** The pause that the page hadn't shown, if that's why nothing was changed. */
  readonly otherPause?: Pause;
}

/**
 * The header of a GET of `?find`, with a URL-encoded key. The response is that lock's row, or null. The key is whatever
 * a user has typed, so it stays out of the URL, and thereby out of access logs.
 */
export const KEY_HEADER = 'x-lock-key';

/** Precedes the name of the server's process where it stands in for a user's name. The page translates it. */
export const DASHBOARD_ON = 'the lock dashboard on ';

/** The body of a response other than 200. After a status of 500 or more, the action may still take effect. */
export type ErrorResponse = Problem;
