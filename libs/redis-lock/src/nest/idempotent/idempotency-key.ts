import { HttpException } from '@nestjs/common';
import { isBlank } from '../../client/key/lock-key.js';

/** The header that identifies a request. It stays the same each time the client retries. */
export const KEY_HEADER = 'idempotency-key';

/** The longest `Idempotency-Key`, in characters. */
const MAX_KEY_LENGTH = 255;

/** A string as RFC 8941 writes it, and its parameters, which mean nothing in this header. */
const QUOTED = /^"((?:[^"\\]|\\["\\])*)"(?:; *[a-z*][\w.*-]*(?:=(?:"(?:[^"\\]|\\.)*"|[^;,"\s]+))?)*$/u;

/**
 * The names to store a response under. The IETF draft quotes the key and most clients don't, so both spellings mean the
 * same key. Earlier releases look for a quoted key with its quotes, which makes that its second name.
 * @throws HttpException 400 if the key is missing or too long.
 */
export function namesOfKey(header: string = ''): string[] {
  const key = QUOTED.exec(header)?.[1]?.replaceAll(/\\(.)/gu, '$1') ?? header;
  if (isBlank(key)) throw refusal(400, 'IDEMPOTENCY_KEY_MISSING', 'This request needs an Idempotency-Key header');
  if (key.length > MAX_KEY_LENGTH) {
    throw refusal(400, 'IDEMPOTENCY_KEY_TOO_LONG', `The Idempotency-Key is longer than ${MAX_KEY_LENGTH} characters`);
  }
  return key === header || header.length > MAX_KEY_LENGTH ? [key] : [key, header];
}

/** Rejects a request because of its key. */
export function refusal(statusCode: number, error: string, message: string, cause?: unknown): HttpException {
  return new HttpException({ statusCode, error, message }, statusCode, { cause });
}
