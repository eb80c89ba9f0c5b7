import type { HttpException } from '@nestjs/common';
import { isBlank } from '../../../client/key/lock-key.js';
import { createKeyError } from '../../http/error-responses.js';

/** The header that identifies a request. It stays the same each time the client retries. */
export const KEY_HEADER = 'idempotency-key';

/** The longest `Idempotency-Key`, in characters. */
const MAX_KEY_LENGTH = 255;

/** Matches a key that needs no parsing, such as a UUID. */
const BARE = /^[^\s",]+$/u;

/** Matches an RFC 8941 string and its parameters, which this header ignores. */
const QUOTED = /^"((?:[^"\\]|\\["\\])*)"(?:; *[a-z*][\w.*-]*(?:=(?:"(?:[^"\\]|\\.)*"|[^;,"\s]+))?)*$/u;

/** Matches one member of a list. Node and proxies join a repeated header into a list. */
const MEMBER = /(?:"(?:[^"\\]|\\.)*"|[^,])+/gu;

/** Longer headers aren't parsed. The limit leaves room for a key that is repeated, or that consists of escapes. */
const MAX_HEADER_LENGTH = 8 * MAX_KEY_LENGTH;

/** A parsed `Idempotency-Key` header. */
export interface ClientKey {
  /** Without quotes and repeats. */
  readonly key: string;
  /** The header as it came, if that differs from the key. A response from before 78974f5 is stored under it. */
  readonly rawHeader?: string;
  /** Set if the header lists different keys. Such a request never runs, and `key` is the header as it came. */
  readonly error?: HttpException;
}

/**
 * Parses the header. The IETF draft quotes the key and most clients don't, so both spellings mean the same key, and so
 * does a list that only repeats it.
 * @throws HttpException 400 if the key is missing or too long.
 */
export function parseKeyHeader(given: string | readonly string[] = ''): ClientKey {
  if (typeof given === 'string' && given.length <= MAX_KEY_LENGTH && BARE.test(given)) return { key: given };
  const header = [given].flat().join(', ');
  const members = header.length > MAX_HEADER_LENGTH ? undefined : (header.match(MEMBER) ?? []);
  const keys = members ? new Set(members.map(unquote).filter((each) => !isBlank(each))) : [header];
  const [key, another] = keys;
  if (key === undefined)
    throw createKeyError(400, 'IDEMPOTENCY_KEY_MISSING', 'This request needs an Idempotency-Key header');
  const fitsAsName = header.length <= MAX_KEY_LENGTH;
  if (another !== undefined) {
    const message = 'The Idempotency-Key must be one value: send the header once, and quote a key that has a comma';
    const error = createKeyError(400, 'IDEMPOTENCY_KEY_INVALID', message);
    if (!fitsAsName) throw error;
    return { key: header, error };
  }
  if (key.length > MAX_KEY_LENGTH) {
    throw createKeyError(
      400,
      'IDEMPOTENCY_KEY_TOO_LONG',
      `The Idempotency-Key is longer than ${MAX_KEY_LENGTH} characters`,
    );
  }
  return key !== header && fitsAsName ? { key, rawHeader: header } : { key };
}

function unquote(member: string): string {
  const text = member.replace(/^[ \t]+|(?<![ \t])[ \t]+$/gu, '');
  return QUOTED.exec(text)?.[1]?.replaceAll(/\\(.)/gu, '$1') ?? text;
}
