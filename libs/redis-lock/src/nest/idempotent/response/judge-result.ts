import type { OutgoingHttpHeaders } from 'node:http';
import { isBody, isFetchResponse } from '../../http/http-response.js';
import { ownHeaders } from './stored-headers.js';
import type { TimeoutShield } from './timeout-shield.js';

/** What is known when a handler has returned. */
export interface ResultFacts {
  /** What the handler returned. */
  readonly body: unknown;
  /** The response before the handler ran, and now. */
  readonly before: Head;
  readonly now: Head;
  readonly raw: { readonly headersSent: boolean; readonly writableEnded: boolean };
  /** Whether the outer interceptors have stopped waiting. */
  readonly isUnsubscribed: boolean;
  readonly recorder: { readonly sentStatus?: number | undefined; readonly isForeign: boolean };
  readonly shield: Pick<TimeoutShield, 'errorStatus' | 'isStatusUnsure' | 'hasLostBody' | 'lateHeaders'>;
}

interface Head {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
}

/** The handler's own status and headers, and what follows from them. */
export interface Verdict extends Head {
  /**
   * - `failed`: a retry runs the handler again.
   * - `complete`: the status, the headers and the body make up the handler's response.
   * - `incomplete`: the work counts as done, but only a response that was sent can be replayed.
   */
  readonly result: 'failed' | 'complete' | 'incomplete';
  /** Whether it's too late to send the body. */
  readonly isUnsent: boolean;
}

/** Tells the handler's result from a timeout's, whose status and headers the response may have by now. */
export function judgeResult({ body, before, now, raw, isUnsubscribed, recorder, shield }: ResultFacts): Verdict {
  const { sentStatus = now.status, isForeign } = recorder;
  const isTimeout = (isUnsubscribed || isForeign) && (sentStatus === 408 || sentStatus >= 500);
  const isPreempted = isTimeout || (isUnsubscribed && raw.headersSent);
  const isUnsent = isUnsubscribed || (isTimeout && raw.writableEnded);

  // A second timeout sets its 408 without sending it.
  const isOverwritten = isPreempted && [sentStatus, 408].includes(now.status);
  const isUnsure = isOverwritten && shield.isStatusUnsure && shield.errorStatus === sentStatus;
  const errorStatus = isUnsure ? undefined : shield.errorStatus;
  const status = isOverwritten ? (errorStatus ?? before.status) : now.status;
  const headers = ownHeaders(isPreempted ? shield.lateHeaders : now.headers, before.headers);
  const isFailure = status >= 400 || (isFetchResponse(body) && body.status >= 400);
  if (isFailure) return { result: 'failed', status, headers, isUnsent };

  const needsBody = status !== 204 && !(status >= 300 && headers.location);
  const hasOwnBody = isPreempted ? shield.hasLostBody && !isBody(body) && needsBody : raw.headersSent;
  // Even a result of plain data can be incomplete. That happens if a timeout sets a status instead of throwing, fires
  // twice, or fires before the handler starts. It also happens if an interceptor cancels the request when the client
  // leaves, or retries a handler that has sent its response and then thrown.
  return { result: hasOwnBody || isUnsure ? 'incomplete' : 'complete', status, headers, isUnsent };
}
