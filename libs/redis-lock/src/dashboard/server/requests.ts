import type { IncomingMessage } from 'node:http';
import type { ReleaseRequest, TaskRequest } from '../actions.js';

/** An answer other than 200, with what to tell the page. */
export class HttpError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** The longest body of an action, in bytes. A key has up to 1,024, and JSON can make six of one. */
const MAX_BODY_BYTES = 16_384;

/**
 * Lets only our own page act. Browsers say where a request comes from: with `Sec-Fetch-Site` over HTTPS and on this
 * machine, and with `Origin` otherwise. Behind a proxy, the host of the page may be in `X-Forwarded-Host`, which no page
 * of another site can set.
 * @throws RefusedRequest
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
  throw new HttpError(403, 'This request must come from the dashboard itself.');
}

/**
 * Reads what an action is to do.
 * @param parsed the body, if somebody has read it before.
 * @throws RefusedRequest
 */
export async function readAction(request: IncomingMessage, parsed: unknown): Promise<ReleaseRequest | TaskRequest> {
  if (!/^application\/json\b/i.test(request.headers['content-type'] ?? '')) {
    throw new HttpError(415, 'The body must be JSON.');
  }
  const body = (parsed ?? (await readJson(request)) ?? {}) as Readonly<Record<string, unknown>>;
  const { action, key, member, task, tick, until } = body;
  switch (action) {
    case 'release':
      if (typeof key === 'string' && isOptionalText(member)) return { action, key, ...(member && { member }) };
      throw new HttpError(400, 'The body must have "key" and optionally "member", as strings.');
    case 'run':
      if (typeof task === 'string' && (tick === undefined || typeof tick === 'number')) return { action, task, tick };
      throw new HttpError(400, 'The body must have "task" as a string, and optionally "tick" as a number.');
    case 'pause':
      if (typeof task === 'string' && isOptionalText(until)) return { action, task, until };
      throw new HttpError(400, 'The body must have "task" and optionally "until", as strings.');
    case 'resume':
      if (typeof task === 'string') return { action, task };
      throw new HttpError(400, 'The body must have "task" as a string.');
    default:
      throw new HttpError(400, 'The body must have "action": "release", "run", "pause" or "resume".');
  }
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
  try {
    return JSON.parse(Buffer.concat(chunks).toString()) as unknown;
  } catch {
    throw new HttpError(400, 'The body is not valid JSON.');
  }
}
