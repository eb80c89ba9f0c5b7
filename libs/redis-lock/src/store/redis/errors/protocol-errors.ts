/** How the parsers of ioredis 5 and 6 report data that isn't in the Redis protocol, with its first character. */
const NOT_RESP = /^(?:Protocol error, got|Unknown RESP type \d+) "(.)/s;

/** The cause in an OpenSSL error, which is surrounded by file names and numbers. */
const OPENSSL = /:SSL routines:[^:]*:([^:]+)/;

/** How the replies of other kinds of server begin. ioredis 6 keeps only the first character. */
const OTHER_PROTOCOLS: readonly [begins: RegExp, what: string][] = [
  [/^(HTTP|H$|<)/, 'HTTP'],
  [/^(SSH-|S$)/, 'SSH'],
  [/^2(20|$)/, 'SMTP or FTP'],
  // The length of a packet, its number, and the protocol version.
  [/^.\0\0\0\n/s, 'the MySQL protocol'],
];

/** The parser of ioredis 5 keeps everything it received, as JSON. */
function decodeBuffer(buffer: string): string {
  return Buffer.from((JSON.parse(buffer) as { data: number[] }).data).toString('latin1');
}

/**
 * Rewrites a low-level error of the parser or of TLS so that users can act on it. Returns any other error unchanged.
 */
export function explainProtocolError(error: Error & { readonly buffer?: string; readonly code?: string }): Error {
  const [, first] = NOT_RESP.exec(error.message) ?? [];
  if (first !== undefined) {
    const received = error.buffer ? decodeBuffer(error.buffer) : first;
    const [, other] = OTHER_PROTOCOLS.find(([begins]) => begins.test(received)) ?? [];
    const speaks = other ? `: it speaks ${other}` : '';
    return new Error(`the server is not Redis${speaks}; check host and port`, { cause: error });
  }
  if (error.code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const remedy = 'connect by a name in the certificate, or set "tls.servername" to one';
    return new Error(`TLS failed: ${error.message.trim()}; ${remedy}`, { cause: error });
  }
  const [, why] = OPENSSL.exec(error.message) ?? [];
  if (why === undefined) return error;
  const what = /wrong version number|packet length too long/.test(why)
    ? 'the server does not speak TLS; check host and port, or try redis:// instead of rediss://'
    : `TLS failed: ${why.trim()}`;
  return new Error(what, { cause: error });
}
