import type { ServerResponse } from 'node:http';
import { hasBody, type HttpResponse } from '../../http/http-response.js';
import { headersIn } from './response-head.js';
import { hookWrites } from './response-writes.js';
import type { HandlerResult, SentResponse, StoredResponse } from './stored-response.js';

/** Headers that describe the response that a replay replaces. */
const REPLACED = /^(?:content-(?!security)|(?:etag|location|transfer-encoding|trailer)$)/u;

/**
 * Prepares a replay, and returns the value for the outer interceptors. They must finish as usual, because they may hold
 * locks or transactions, but the stored response replaces their output.
 */
export function replay(stored: StoredResponse, response: HttpResponse, raw: ServerResponse): unknown {
  const { sent, noResult, body } = stored;
  const { status, headers } = sent && noResult ? { status: sent.status, headers: {} } : (stored as HandlerResult);
  response.status(status);
  for (const [name, value] of Object.entries(headers)) {
    // A record from before abe6745 can have the length of a body that the handler sent itself, but not that body.
    if (name !== 'content-length') response.header(name, value);
  }
  response.header('Idempotency-Replayed', 'true');
  if (!sent) return body;
  // For `@Render`: the page is stored, and its template could fail without the original objects.
  const skip = (): unknown => response.send();
  Object.assign(response, { render: skip, view: skip });
  // Cookies that interceptors derive from a substitute for the missing result would be wrong.
  const cookies = noResult && { 'set-cookie': response.getHeaders()['set-cookie'] ?? [] };
  sendInstead(raw, { ...sent, headers: { ...sent.headers, ...cookies } }, bytesOf(sent, body));
  return noResult ? valueOf(sent) : body;
}

/** Completes a response whose successful head middleware has sent already. */
export function replayBody({ sent, body }: StoredResponse, raw: ServerResponse): void {
  if (sent && !raw.writableEnded && raw.statusCode < 400) raw.end(bytesOf(sent, body));
}

/** With a string for a body, Node would send the head in that string's encoding too. */
function bytesOf({ base64, text }: SentResponse, result: unknown): Buffer {
  return base64 === undefined ? Buffer.from(text ?? JSON.stringify(result)) : Buffer.from(base64, 'base64');
}

function valueOf({ headers, text }: SentResponse): unknown {
  try {
    return String(headers['content-type']).includes('json') ? JSON.parse(text ?? '') : text;
  } catch {
    return text;
  }
}

function sendInstead(response: ServerResponse, { status, headers }: SentResponse, bytes: Buffer): void {
  const setAll = (all: SentResponse['headers']): void => {
    for (const [name, value] of Object.entries(all)) if (value !== undefined) response.setHeader(name, value);
  };
  const unhook = hookWrites(response, (method, args) => {
    const callback = args.find((each) => typeof each === 'function') as (() => void) | undefined;
    if (method === 'write') {
      if (callback) queueMicrotask(callback);
      return true;
    }
    if (method === 'writeHead') {
      setAll(headersIn(args));
      return response;
    }
    unhook();
    for (const name of response.getHeaderNames()) if (REPLACED.test(name)) response.removeHeader(name);
    response.statusCode = status;
    setAll(headers);
    if (hasBody(response)) response.setHeader('Content-Length', bytes.length);
    if (callback) response.once('finish', callback);
    return response.end(bytes);
  });
}
