import type {
  ErrorResponse,
  ReleaseResponse,
  ReleaseRequest,
  TaskRequest,
  TaskResponse,
} from '../../src/dashboard/actions.js';

/** Asks the server to take a lock away. Throws an error with the server's reason if it doesn't. */
export const release = async (request: ReleaseRequest): Promise<ReleaseResponse> => post(request);

/** Asks the server to run, pause or resume a task. Throws in the same way. */
export const controlTask = async (request: TaskRequest): Promise<TaskResponse> => post(request);

async function post<Result>(request: ReleaseRequest | TaskRequest): Promise<Result> {
  // Written out, since `fetch` refuses a relative address if the page was opened with a user and a password in its own.
  const response = await fetch(`${location.origin}${location.pathname}?`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  if (response.ok) return (await response.json()) as Result;
  // What stands between the page and the server answers with whatever it likes.
  const refusal = (await response.json().catch(() => ({}))) as Partial<ErrorResponse>;
  throw new Error(refusal.message ?? `HTTP ${response.status}`);
}
