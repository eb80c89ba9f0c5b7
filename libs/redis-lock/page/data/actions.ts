import type {
  ErrorResponse,
  ReleaseResponse,
  ReleaseRequest,
  TaskRequest,
  TaskResponse,
} from '../../src/dashboard/actions.js';

/** Requests a forced release. Throws an error with the server's reason if it fails. */
export const release = async (request: ReleaseRequest): Promise<ReleaseResponse> => post(request);

/** Requests that a task be run, paused or resumed. Throws like {@link release}. */
export const controlTask = async (request: TaskRequest): Promise<TaskResponse> => post(request);

async function post<Result>(request: ReleaseRequest | TaskRequest): Promise<Result> {
  // The URL is absolute, because `fetch` rejects a relative one if the page's own URL contains credentials.
  const response = await fetch(`${location.origin}${location.pathname}?`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  if (response.ok) return (await response.json()) as Result;
  // An error response may come from a proxy, and need not be JSON.
  const refusal = (await response.json().catch(() => ({}))) as Partial<ErrorResponse>;
  throw new Error(refusal.message ?? `HTTP ${response.status}`);
}
