/** A server's URL for the log. The user, the password and the query, which may hold a password too, are left out. */
export function withoutPassword(url: string): string {
  // This `@` may end a password that contains `?`, or be part of a password in the query.
  if (/\/\/.*\?.*=.*@/s.test(url)) return url.replace(/\/\/.*/s, '//***');
  return url.replace(/\/\/.*@/s, '//').replace(/[?#].*/s, '');
}
