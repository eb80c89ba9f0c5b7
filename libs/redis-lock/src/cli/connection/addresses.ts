import { UsageError } from '../errors.js';

/** `host:port`, `host`, or an IPv6 address in brackets. */
const ADDRESS = /^(?:\[([\da-f:.]+)\]|([^\s:@/[\]]+))(?::(\d{1,5}))?$/i;

/** A comma separates URLs only if another URL follows, since a password may contain one too. */
const BETWEEN_URLS = /,\s*(?=rediss?:\/\/|\/)/;

/**
 * Reads `host:port,host:port`.
 * @throws UsageError
 */
export function parseAddresses(text: string, flag: string, defaultPort: number): { host: string; port: number }[] {
  return text.split(',').map((each) => {
    const [, v6, host = v6, port = String(defaultPort)] = ADDRESS.exec(each.trim()) ?? [];
    // The message omits the text, which may be a URL with a password.
    if (host === undefined)
      throw new UsageError(`${flag} must be a list of addresses`, `Use ${flag} host:port,host:port.`);
    return { host, port: Number(port) };
  });
}

/** Reads `redis://…,redis://…`. */
export function splitUrls(text: string): string[] {
  return text.split(BETWEEN_URLS);
}
