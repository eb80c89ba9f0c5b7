import type { OutgoingHttpHeaders } from 'node:http';

/** The headers that are never stored, whoever set them. */
const NOT_STORED: readonly RegExp[] = [
  // Of one connection.
  /^(?:connection|keep-alive|transfer-encoding|trailer|upgrade|content-length|date)$/u,
  // Of one client.
  /^access-control-allow-|[cx]srf/u,
  // Of one attempt.
  /^(?:x-)?(?:(?:amzn?|ms)-)?request-?id$|(?:correlation|trace|span)-?id$|^trace(?:parent|state|response)$|rate-?limit|server-timing|response-time/u,
  // What may log a client in.
  /cookie|authorization|authentication|sess(?:ion|id)|jwt|bearer|secret|password|credential/u,
  /(?:^|[-_])(?:o?auth|sid|otp)(?:[-_]|$)|(?:api|access|auth|private)[-_]?key/u,
  /(?<!(?:page|next|continuation|fencing)-?)token/u,
];

/** The headers to store. Middleware and guards set theirs again for a replay, but those of the body stay with it. */
export function ownHeaders(headers: OutgoingHttpHeaders, before: OutgoingHttpHeaders): OutgoingHttpHeaders {
  const own = Object.entries(headers).filter(
    ([name, value]) =>
      (before[name] !== value || name.startsWith('content-')) && !NOT_STORED.some((each) => each.test(name)),
  );
  return Object.fromEntries(own);
}
