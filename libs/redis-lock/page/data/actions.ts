import type {
  ErrorResponse,
  ReleaseResponse,
  ReleaseRequest,
  TaskRequest,
  TaskResponse,
} from '../../src/dashboard/actions.js';

/** The server may have taken the action, or may still take it. The message is the reason, if one is known. */
export class UnknownOutcome extends Error {}

/**
 * Requests a forced release.
 * @throws UnknownOutcome, or an error with the server's reason if it has refused.
 */
export const release = async (request: ReleaseRequest, signal: AbortSignal): Promise<ReleaseResponse> =>
  post(request, signal);

/** Requests that a task be run, paused or resumed. Throws like {@link release}. */
export const controlTask = async (request: TaskRequest, signal: AbortSignal): Promise<TaskResponse> =>
  post(request, signal);

async function post<Result>(request: ReleaseRequest | TaskRequest, signal: AbortSignal): Promise<Result> {
  const noReply = (): never => {
    throw new UnknownOutcome();
  };
  // The URL is absolute, because `fetch` rejects a relative one if the page's own URL contains credentials.
  const response = await fetch(`${location.origin}${location.pathname}?`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
    signal,
  }).catch(noReply);
  if (response.ok) return (await response.json().catch(noReply)) as Result;
  // An error response may come from a proxy, and need not be JSON.
  const { message = `HTTP ${response.status}` } = (await response.json().catch(() => ({}))) as Partial<ErrorResponse>;
  throw response.status < 500 ? new Error(message) : new UnknownOutcome(message);
}
