import { isUtf8 } from 'node:buffer';
import type { OutgoingHttpHeaders } from 'node:http';
import zlib from 'node:zlib';
import type { AnswerNotKeptReason } from '../../shared/answer-not-kept.error.js';
import { boundedJson, TOO_LARGE } from '../../shared/bounded-json.js';
import { isStream } from '../handlers/locked-handler.interceptor.js';
import { isPlain } from './json-digest.js';
import type { Recording, WrittenResponse } from './response-recorder.js';

/** What a handler returned and set, before the interceptors around it had their turn. */
export interface HandlerResult {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly body?: unknown;
}

/** The response that the client got. Without `text` and `base64`, its body is the JSON of the handler's result. */
export interface SentResponse {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly text?: string;
  readonly base64?: string;
}

/** What is stored for a request. Earlier releases write and read only the fingerprint and the handler's result. */
export interface StoredResponse extends HandlerResult {
  readonly fingerprint: string;
  /** See `RequestIdentity`; null if the body didn't arrive whole. */
  readonly content?: string | null;
  readonly sent?: SentResponse;
  /** Why the handler's result is missing. A 409 takes its place, which earlier releases send. */
  readonly noResult?: AnswerNotKeptReason;
}

/** A handler's result as JSON. */
export interface Snapshot extends Omit<HandlerResult, 'body'> {
  readonly json: string | undefined;
  /** Serializers hide fields by the class of a value. JSON loses the class, so a replay would expose those fields. */
  readonly losesClass: boolean;
}

const NO_RESULT: HandlerResult = {
  status: 409,
  headers: {},
  body: { statusCode: 409, error: 'LOCK_ANSWER_NOT_KEPT' },
};

/** Headers that belong to one connection, one client or one attempt. */
const PER_REQUEST: readonly RegExp[] = [
  /^(?:connection|keep-alive|transfer-encoding|trailer|upgrade|content-length|date)$/u,
  /^(?:set-cookie|authentication-info|access-control-allow-.*)$|[cx]srf/u,
  /^(?:x-)?(?:(?:amzn?|ms)-)?request-?id$|(?:correlation|trace|span)-?id$|^trace(?:parent|state|response)$|rate-?limit|server-timing|response-time/u,
];

/** Headers that may log a client in. They're stored only if the handler itself set them, as part of its result. */
const CREDENTIALS = /authorization|token|session|jwt/u;

const DECODERS = new Map<unknown, ((bytes: Buffer, options: { maxOutputLength: number }) => Buffer) | undefined>([
  ['gzip', zlib.gunzipSync],
  ['deflate', zlib.inflateSync],
  ['br', zlib.brotliDecompressSync],
  // Node 20 doesn't have it.
  ['zstd', Reflect.get(zlib, 'zstdDecompressSync')],
]);

/** The headers to store. Middleware and guards set theirs again for a replay, but those of the body stay with it. */
export function ownHeaders(headers: OutgoingHttpHeaders, before: OutgoingHttpHeaders): OutgoingHttpHeaders {
  const own = Object.entries(headers).filter(
    ([name, value]) =>
      (before[name] !== value || name.startsWith('content-')) && !PER_REQUEST.some((each) => each.test(name)),
  );
  return Object.fromEntries(own);
}

/** Copies a result before an interceptor can change it. Undefined if it has no JSON. */
export function snapshotOf(
  { status, headers, body }: HandlerResult,
  maxBytes: number,
): Snapshot | typeof TOO_LARGE | undefined {
  if (isStream(body) || ArrayBuffer.isView(body)) return undefined;
  let losesClass = false;
  try {
    const json = boundedJson(body, maxBytes, (_, original, value) => {
      losesClass ||= typeof value === 'object' && value !== null && !Array.isArray(original) && !isPlain(original);
    });
    return json === TOO_LARGE ? json : { status, headers, json, losesClass };
  } catch {
    return undefined;
  }
}

/** The fullest record that fits into `maxBytes`: the response, and the handler's result if it's safe to replay. */
export function toStoredResponse(
  identity: Pick<StoredResponse, 'fingerprint' | 'content'>,
  copy: Snapshot | typeof TOO_LARGE | undefined,
  recording: Recording,
  before: OutgoingHttpHeaders,
  maxBytes: number,
): StoredResponse {
  const snapshot = copy === TOO_LARGE ? undefined : copy;
  // A 304 depends on the cache of the client.
  const isSuccess = typeof recording === 'object' && recording.status < 400 && recording.status !== 304;
  const sent = isSuccess ? toSent(recording, before, maxBytes) : undefined;
  for (const name of Object.keys(sent?.headers ?? {})) {
    if (CREDENTIALS.test(name) && snapshot?.headers[name] === undefined) delete sent?.headers[name];
  }
  const isSame = sent?.text !== undefined && sent.text === snapshot?.json;
  const result = snapshot && (isSame || !snapshot.losesClass) ? { ...identity, ...toResult(snapshot) } : undefined;
  const isTooLarge = result !== undefined || copy === TOO_LARGE || recording === 'tooLarge' || isSuccess;
  const bare: StoredResponse = { ...identity, ...NO_RESULT, noResult: isTooLarge ? 'tooLarge' : 'notJson' };
  const records: (StoredResponse | undefined)[] = [
    sent && result && { ...result, sent: isSame ? { status: sent.status, headers: sent.headers } : sent },
    sent && { ...bare, noResult: result ? 'tooLarge' : 'notJson', sent },
    result,
  ];
  return records.find((record) => record && Buffer.byteLength(JSON.stringify(record)) <= maxBytes) ?? bare;
}

function toResult({ status, headers, json }: Snapshot): HandlerResult {
  return { status, headers, body: json === undefined ? undefined : JSON.parse(json) };
}

/** Undoes compression, because the next client may not accept it. Undefined if that exceeds `maxBytes`. */
function toSent(written: WrittenResponse, before: OutgoingHttpHeaders, maxBytes: number): SentResponse | undefined {
  const headers = ownHeaders(written.headers, before);
  const decode = DECODERS.get(headers['content-encoding']);
  if (decode) delete headers['content-encoding'];
  try {
    const bytes = decode?.(written.bytes, { maxOutputLength: maxBytes }) ?? written.bytes;
    const body = isUtf8(bytes) ? { text: bytes.toString() } : { base64: bytes.toString('base64') };
    return { status: written.status, headers, ...body };
  } catch {
    return undefined;
  }
}
