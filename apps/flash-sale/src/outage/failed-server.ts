import { LockLostError, LockUnavailableError } from 'nestjs-redis-lock';
import type { Server } from './outage.exception.js';

/** The errors that MySQL and MariaDB send before they close a connection: a shutdown, and a `KILL`. */
const CLOSING = new Set<unknown>([1053, 1927]);

/** The server whose failure caused the error. Undefined for any other error, such as a bug. */
export function failedServer(error: unknown): Server | undefined {
  // The library's own responses to these two don't say that the work may be done.
  if (error instanceof LockLostError || (error instanceof LockUnavailableError && error.mayHaveRun)) return 'Redis';
  const { name, message, fatal, errno } = Object(error) as Record<string, unknown>;
  // ioredis gives a timeout no class or code.
  if (name === 'MaxRetriesPerRequestError' || message === 'Command timed out') return 'Redis';
  // mysql2 marks the errors of a broken connection as fatal, and TypeORM copies their fields.
  return fatal === true || CLOSING.has(errno) ? 'The database' : undefined;
}
