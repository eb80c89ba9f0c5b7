import type { OutgoingHttpHeader, OutgoingHttpHeaders, ServerResponse } from 'node:http';

/** The headers among the arguments of `writeHead`, with lowercase names. */
export function headersIn(args: readonly unknown[]): OutgoingHttpHeaders {
  const given = (args.find((each) => typeof each === 'object') ?? {}) as OutgoingHttpHeaders | OutgoingHttpHeader[];
  const headers: OutgoingHttpHeaders = {};
  if (!Array.isArray(given)) for (const name of Object.keys(given)) headers[name.toLowerCase()] = given[name];
  else {
    // A list may repeat a name, as `rawHeaders` does. Node also accepts a list of pairs.
    const list = Array.isArray(given[0]) ? given.flat() : given;
    for (let at = 0; at < list.length; at += 2) {
      const [name, value] = [String(list[at]).toLowerCase(), list[at + 1]];
      headers[name] = Object.hasOwn(headers, name) ? [headers[name], value].flat().map(String) : value;
    }
  }
  return headers;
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
