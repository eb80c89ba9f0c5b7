import type { OutgoingHttpHeader, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { warnOfChangedDependency } from '../../shared/changed-dependency.js';
import type { Notices } from '../../shared/warnings.js';

/** The methods through which Express, Fastify and handlers send everything. */
export type WriteMethod = 'writeHead' | 'write' | 'end';

/** Handles one call. `proceed` makes the original call. */
export type WriteHook = (method: WriteMethod, args: unknown[], proceed: () => unknown) => unknown;

/** The part of a response that Express and Fastify have in common. */
export interface HttpResponse {
  readonly statusCode: number;
  status(code: number): unknown;
  header(name: string, value: unknown): unknown;
  getHeaders(): OutgoingHttpHeaders;
  send(): unknown;
  /** Fastify only. */
  readonly sent?: boolean;
}

/** Passes every write to a hook, until you call the returned function. Warns if the response ends without it. */
export function hookWrites(response: ServerResponse, warnings: Notices, hook: WriteHook): () => void {
  let isHooked = true;
  // A response that has begun may have been ended already, by middleware that finishes it later.
  let hasEnded = response.headersSent;
  response.once('finish', () => {
    if (hasEnded) return;
    warnOfChangedDependency(warnings, {
      dependency: 'HTTP adapter or middleware',
      member: 'call of ServerResponse.end',
      consequence: '@IdempotentHandler can neither store nor replay its responses',
    });
  });
  for (const method of ['writeHead', 'write', 'end'] as const) {
    const original = response[method] as (...args: unknown[]) => unknown;
    const hooked = (...args: unknown[]): unknown => {
      hasEnded ||= method === 'end';
      const proceed = (): unknown => original.apply(response, args);
      return isHooked ? hook(method, args, proceed) : proceed();
    };
    Object.assign(response, { [method]: hooked });
  }
  // Putting the originals back would also remove what others have wrapped around them since.
  return () => void (isHooked = false);
}

/** Warns if Fastify doesn't consider a held-back response sent. It relies on `writableEnded`, which we override. */
export function checkHeldBack(response: HttpResponse, raw: ServerResponse, warnings: Notices): void {
  if (!raw.writableEnded || response.sent !== false) return;
  warnOfChangedDependency(warnings, {
    dependency: 'fastify',
    member: 'Reply.sent',
    consequence: 'it may try to respond twice under @IdempotentHandler',
  });
}

/** The headers among the arguments of `writeHead`, with lowercase names. */
export function headersIn(args: readonly unknown[]): OutgoingHttpHeaders {
  const given = args.find((each) => typeof each === 'object') ?? {};
  const list = (Array.isArray(given) ? given : Object.entries(given).flat()) as OutgoingHttpHeader[];
  const headers: OutgoingHttpHeaders = {};
  for (let at = 0; at < list.length; at += 2) headers[String(list[at]).toLowerCase()] = list[at + 1];
  return headers;
}

/** Whether a response carries a body. One that doesn't may still announce a length. */
export function hasBody({ req, statusCode }: ServerResponse): boolean {
  return req.method !== 'HEAD' && statusCode !== 204 && statusCode !== 304;
}

/**
 * Makes the status and headers count as sent, and returns a function that restores them for the real write. Sending them
 * now would break middleware that wraps `end` to change them.
 */
export function deferHead(response: ServerResponse): () => void {
  const { statusCode } = response;
  const headers = response.getHeaders();
  Object.defineProperty(response, 'headersSent', { value: true, configurable: true });
  return () => {
    Reflect.deleteProperty(response, 'headersSent');
    if (response.headersSent) return;
    response.statusCode = statusCode;
    for (const name of response.getHeaderNames()) if (!(name in headers)) response.removeHeader(name);
    for (const [name, value] of Object.entries(headers)) {
      if (value !== undefined && response.getHeader(name) !== value) response.setHeader(name, value);
    }
  };
}
