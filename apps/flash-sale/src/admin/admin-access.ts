import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

/** A socket's loopback address: IPv4, IPv4-mapped IPv6, or IPv6. */
const LOOPBACK = /^(?:(?:::ffff:)?127\.\d+\.\d+\.\d+|::1)$/;

/** The `Host` header that a browser sends to its own machine. */
const LOCAL_HOST = /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i;

/** Whether a request carries the password of the user `admin` in basic authentication. */
export function hasPassword({ headers }: Pick<IncomingMessage, 'headers'>, password: string): boolean {
  const expected = `Basic ${Buffer.from(`admin:${password}`).toString('base64')}`;
  // The hashes have the same length, so the timing doesn't reveal how much of the password was right.
  return timingSafeEqual(hash(headers.authorization ?? ''), hash(expected));
}

/**
 * Whether a request comes from a browser on this machine. Checking `Host` blocks other sites whose name resolves to
 * this machine. Some proxies look local and add no forwarding header, so set a password behind a proxy.
 */
export function isFromThisMachine({ headers, socket }: Pick<IncomingMessage, 'headers' | 'socket'>): boolean {
  const isForwarded = headers['x-forwarded-for'] !== undefined || headers.forwarded !== undefined;
  return LOOPBACK.test(socket.remoteAddress ?? '') && LOCAL_HOST.test(headers.host ?? '') && !isForwarded;
}

function hash(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
