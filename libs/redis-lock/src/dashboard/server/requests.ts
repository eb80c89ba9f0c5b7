import type { IncomingMessage } from 'node:http';
import { KEY_HEADER, type ActionRequest } from '../actions.js';
import type { ActionReason, TaskRow } from '../frames.js';
import { parseJson } from '../../shared/parse-json.js';

/** An error that is sent to the page with its status, its message, and the reason that the page translates. */
export class HttpError extends Error {
  constructor(
    readonly status: number,
    message: string,
    readonly reason?: ActionReason,
  ) {
    super(message);
  }
}

/** The longest body of an action, in bytes. A key has up to 1,024 bytes, and JSON escaping can turn each into six. */
const MAX_BODY_BYTES = 16_384;

/**
 * Protects against CSRF by accepting only requests from the page itself. Browsers name a request's source in
 * `Sec-Fetch-Site` over HTTPS and on localhost, and in `Origin` otherwise. Behind a proxy, the page's host may be in
 * `X-Forwarded-Host`, which a page of another site can't set.
 * @throws HttpError
 * @see https://cheatsheetseries.owasp.org/cheatsheets/Cross-Site_Request_Forgery_Prevention_Cheat_Sheet.html
 */
export function requireSameOrigin({ headers }: IncomingMessage): void {
  const site = headers['sec-fetch-site'];
  if (site === 'same-origin') return;
  const { origin = '' } = headers;
  const from = URL.canParse(origin) ? new URL(origin).host : '';
  const forwarded = String(headers['x-forwarded-host'] ?? '')
    .split(',', 1)[0]
    ?.trim();
  if (site === undefined && from && (from === headers.host || from === forwarded)) return;
  throw new HttpError(403, 'This request must come from the dashboard itself.', 'cross_site');
}

/**
 * Reads and validates the body of an action.
 * @param parsed the body, if a middleware has already parsed it.
 * @throws HttpError
 */
export async function readAction(request: IncomingMessage, parsed: unknown): Promise<ActionRequest> {
  if (!/^application\/json\b/i.test(request.headers['content-type'] ?? '')) {
    throw new HttpError(415, 'The body must be JSON.');
  }
  const body = (parsed ?? (await readJson(request)) ?? {}) as Readonly<Record<string, unknown>>;
  const { action, key, member, isWaiter, restMs, token, task, tick, until, seen } = body;
  switch (action) {
    case 'release':
      if (typeof key === 'string' && isOptionalText(member))
        return { action, key, ...(member && { member, isWaiter: isWaiter === true }) };
      throw new HttpError(400, 'The body must have "key" and optionally "member", as strings.');
    case 'endCooldown':
      if (typeof key === 'string' && typeof restMs === 'number') return { action, key, restMs };
      throw new HttpError(400, 'The body must have "key" as a string, and "restMs" as a number.');
    case 'endHandOff':
      if (typeof key === 'string' && typeof token === 'number') return { action, key, token };
      throw new HttpError(400, 'The body must have "key" as a string, and "token" as a number.');
    case 'run':
      if (typeof task === 'string' && (tick === undefined || typeof tick === 'number')) return { action, task, tick };
      throw new HttpError(400, 'The body must have "task" as a string, and optionally "tick" as a number.');
    case 'pause':
      if (typeof task === 'string' && isOptionalText(until)) return { action, task, until, seen: readSeen(seen) };
      throw new HttpError(400, 'The body must have "task" and optionally "until", as strings.');
    case 'resume':
      if (typeof task === 'string') return { action, task, seen: readSeen(seen) };
      throw new HttpError(400, 'The body must have "task" as a string.');
    default:
      throw new HttpError(
        400,
        'The body must have "action": "release", "endCooldown", "endHandOff", "run", "pause" or "resume".',
      );
  }
}

/**
 * Reads the key that the page looks up.
 * @throws HttpError
 */
export function readKey({ headers }: IncomingMessage): string {
  try {
    const key = headers[KEY_HEADER];
    if (typeof key === 'string') return decodeURIComponent(key);
  } catch {
    // It isn't URL-encoded.
  }
  throw new HttpError(400, `The header "${KEY_HEADER}" must have a URL-encoded key.`);
}

/** Its fields are only compared, so a wrong one can't do more than refuse the action. */
function readSeen(seen: unknown): TaskRow['pause'] | null {
  if (seen === undefined || typeof seen === 'object') return seen as TaskRow['pause'] | null;
  throw new HttpError(400, '"seen" must be a pause or null.');
}

function isOptionalText(value: unknown): value is string | undefined {
  return value === undefined || typeof value === 'string';
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > MAX_BODY_BYTES) throw new HttpError(413, 'The body is too large.');
    chunks.push(chunk);
  }
  const body = parseJson(Buffer.concat(chunks).toString());
  if (body === undefined) throw new HttpError(400, 'The body is not valid JSON.');
  return body;
}
