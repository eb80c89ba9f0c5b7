// The set-up imports this file, so it may use only Node.

/**
 * `DATABASE_URL`, unless it is for another kind of database. That one is left over from another project.
 *
 * @returns {string | undefined}
 */
export function givenDatabaseUrl() {
  const url = process.env.DATABASE_URL ?? '';
  return /^\s*(mysql|mariadb)[\w+]*:/i.test(url) ? url : undefined;
}

/**
 * The host and port of a URL, or the path of a socket.
 *
 * @param {string} url
 * @returns {string}
 * @throws if the URL is invalid. The error holds no part of it, because any part may be the password.
 */
export function addressOf(url) {
  if (/^\/[^/]/.test(url)) return url.replace(/\?.*/s, '');
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  // A parser takes `user:12#ab@host` for the host `user` with the port 12.
  if (parsed?.host && ![parsed.pathname, parsed.hash, ...parsed.searchParams.keys()].join().includes('@'))
    return parsed.host;
  throw new Error("it isn't a valid URL (in a password, write # as %23, / as %2F and ? as %3F)");
}
