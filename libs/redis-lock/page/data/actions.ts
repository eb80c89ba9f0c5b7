import {
  KEY_HEADER,
  type ActionRequest,
  type EndRequest,
  type EndResponse,
  type ErrorResponse,
  type ReleaseResponse,
  type ReleaseRequest,
  type TaskRequest,
  type TaskResponse,
} from '../../src/dashboard/actions.js';
import type { LockRow, Problem } from '../../src/dashboard/frames.js';

/** A look-up may occupy the browser's last free connection, so it gives up after this long. */
const FIND_TIMEOUT_MS = 5_000;

/** An action has been refused, or has had no clear response. */
export class ActionError extends Error {
  /** @param mayTakeEffect whether the server may have taken the action, or may still take it. */
  constructor(
    readonly mayTakeEffect: boolean,
    readonly problem?: Problem,
  ) {
    super(problem?.message);
  }
}

/**
 * Requests a forced release.
 * @throws ActionError
 */
export const release = async (request: ReleaseRequest, signal: AbortSignal): Promise<ReleaseResponse> =>
  post(request, signal);

/**
 * Removes waiting members from a queue, and returns whether any was still in it. Throws like {@link release}.
 */
export async function removeWaiters(key: string, members: readonly string[], signal: AbortSignal): Promise<boolean> {
  let isRemoved = false;
  try {
    for (const member of members) {
      const { removed } = await release({ action: 'release', key, member, isWaiter: true }, signal);
      isRemoved ||= removed.length > 0;
    }
    return isRemoved;
  } catch (error) {
    throw isRemoved && error instanceof ActionError ? new ActionError(true, error.problem) : error;
  }
}

/** Requests the end of a cooldown or a hand-off. Throws like {@link release}. */
export const end = async (request: EndRequest, signal: AbortSignal): Promise<EndResponse> => post(request, signal);

/** Requests that a task be run, paused or resumed. Throws like {@link release}. */
export const controlTask = async (request: TaskRequest, signal: AbortSignal): Promise<TaskResponse> =>
  post(request, signal);

/** Reads the lock that has exactly this key. Resolves to null if there is none, and rejects if that's unknown. */
export async function findLock(key: string): Promise<LockRow | null> {
  const response = await fetch(urlOf('find'), {
    headers: { [KEY_HEADER]: encodeURIComponent(key) },
    cache: 'no-store',
    signal: AbortSignal.timeout(FIND_TIMEOUT_MS),
  });
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  return (await response.json()) as LockRow | null;
}

/** The URL is absolute, because `fetch` rejects a relative one if the page's own URL contains credentials. */
const urlOf = (query: string): string => `${location.origin}${location.pathname}?${query}`;

async function post<Result>(request: ActionRequest, signal: AbortSignal): Promise<Result> {
  const noReply = (): never => {
    throw new ActionError(true);
  };
  const response = await fetch(urlOf(''), {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
    signal,
  }).catch(noReply);
  if (response.ok) return (await response.json().catch(noReply)) as Result;
  // An error response may come from a proxy, and need not be JSON.
  const body = (await response.json().catch(() => ({}))) as Partial<ErrorResponse>;
  throw new ActionError(response.status >= 500, { message: `HTTP ${response.status}`, ...body });
}
