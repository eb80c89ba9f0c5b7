import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { elementsOf, jsonDigest } from './json-digest.js';
import { IS_NEST_11 } from '../../nest-version.js';
import { isObject, isPlain } from '../../../shared/type-guards.js';
import { UnreadBody } from './unread-body.js';

/** The part of a request that Express and Fastify have in common. */
export interface IdempotentRequest extends Record<string, unknown> {
  readonly method: string;
  readonly originalUrl: string;
  readonly headers: Record<string, string | undefined>;
  readonly body?: unknown;
}

/** Distinguishes two requests with the same key. */
export interface RequestIdentity {
  /** A digest of the method, the URL and the parsed body. */
  readonly fingerprint: string;
  /** Whether some content can't be inspected, such as a file that was streamed straight to another server. */
  readonly isPartial: boolean;
  /** Whether a parser's default stands in for a body that other code has read. */
  readonly hasDefaultBody?: boolean;
  /** A digest of the remaining content: files, or a body that wasn't parsed. Call it when the handler is done. */
  readonly content: (hasStaleReader: boolean) => Promise<string | undefined> | string | undefined;
}

/** A file as Nest's upload interceptors describe it. */
type Upload = Partial<Record<'fieldname' | 'originalname' | 'mimetype' | 'size' | 'buffer' | 'path', unknown>>;

/** Captures the identity of a request before its handler can change the body or move the files. */
export async function identifyRequest(request: IdempotentRequest): Promise<RequestIdentity> {
  const { method, originalUrl, headers, body } = request;
  const raw = (request['raw'] ?? request) as IncomingMessage;
  const rest: unknown[] = [];
  let isPartial = false;
  const markPartial = (): string => {
    isPartial = true;
    return '';
  };
  const fields = multipartFieldsOf(body);
  const fingerprint =
    jsonDigest([method, originalUrl, (fields && (await withoutStreams(fields))) ?? body], (value) =>
      Symbol.iterator in value ? rest.push(elementsOf(value as Iterable<unknown>)) : markPartial(),
    ) ?? markPartial() + jsonDigest([method, originalUrl], markPartial);

  const length = headers['content-length'];
  const hasBody = length === undefined ? 'transfer-encoding' in headers || raw.httpVersionMajor > 1 : length !== '0';
  if (hasBody && raw.readable && !raw.readableDidRead) {
    const unread = new UnreadBody(raw);
    return { fingerprint, isPartial: false, content: async (hasStaleReader) => unread.digest(hasStaleReader) };
  }
  if (hasBody && body === undefined) rest.push(request['rawBody'] ?? markPartial());
  for (const file of uploadsOf(request)) {
    rest.push([file.fieldname, file.originalname, file.mimetype, file.size, await fileDigest(file).catch(markPartial)]);
  }
  const content = rest.length === 0 ? '' : jsonDigest(rest, markPartial);
  // Its `rawBody` can't count as content: stored responses have none for such a request, so retries would get a 422.
  const hasDefaultBody = hasBody && rest.length === 0 && isSkippedByParsers(request);
  return { fingerprint, isPartial, hasDefaultBody, content: () => content };
}

/**
 * Before @nestjs/platform-express 11.0.2, the parsers set the body to `{}` if they skip it, which they do for all types
 * but these two. Multer's empty body has no prototype.
 */
function isSkippedByParsers({ body, headers, raw }: IdempotentRequest): boolean {
  if (!IS_NEST_11 || raw || !isPlain(body) || !Object.getPrototypeOf(body)) return false;
  if (/^application\/(json|x-www-form-urlencoded)\s*(;|$)/i.test(headers['content-type'] ?? '')) return false;
  return Object.keys(body).length === 0 && Number(headers['content-length']) !== '{}'.length;
}

/** A field of `@fastify/multipart`. */
interface MultipartField extends Record<string, unknown> {
  readonly file?: { readonly readableEnded: boolean };
  readonly toBuffer?: () => Promise<Buffer>;
}

/** With `attachFieldsToBody`, each field of `@fastify/multipart` has its stream and points back to the body. */
function multipartFieldsOf(body: unknown): MultipartField[] | undefined {
  const fields = isPlain(body) ? Object.values(body) : [];
  const isField = (field: unknown): field is MultipartField => isPlain(field) && field['fields'] === body;
  const isMultipart = fields.every((each) => (Array.isArray(each) ? each.every(isField) : isField(each)));
  return isMultipart && fields.flat().length > 0 ? (fields.flat() as MultipartField[]) : undefined;
}

/** Undefined if the content of a field is gone. */
async function withoutStreams(fields: readonly MultipartField[]): Promise<unknown[] | undefined> {
  const described: unknown[] = [];
  for (const field of fields) {
    const bytes = await bufferedBytes(field);
    if (!bytes && !('value' in field)) return undefined;
    const content = bytes ? createHash('sha256').update(bytes).digest('base64url') : field['value'];
    described.push([field['fieldname'], field['filename'], field['mimetype'], content]);
  }
  return described;
}

/** Undefined if an `onFile` callback has streamed the file elsewhere. */
async function bufferedBytes(field: MultipartField): Promise<Buffer | undefined> {
  if (!field.file?.readableEnded) return undefined;
  // Reads from a copy, because `toBuffer` caches its result. Bytes that were cached earlier are the same Buffer each
  // time.
  const read = async (): Promise<Buffer | undefined> => ({ ...field }).toBuffer?.().catch(() => undefined);
  const bytes = await read();
  return bytes === (await read()) ? bytes : undefined;
}

function uploadsOf({ file, files }: IdempotentRequest): Upload[] {
  if (!file && !files) return [];
  const all: unknown[] = [file, ...Object.values((files ?? {}) as Record<string, unknown>)].flat();
  return all.filter(isObject);
}

/** Rejects if the file is neither in memory nor on this disk. */
async function fileDigest({ buffer, path }: Upload): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of Buffer.isBuffer(buffer) ? [buffer] : createReadStream(path as string)) {
    hash.update(chunk as Buffer);
  }
  return hash.digest('base64url');
}
