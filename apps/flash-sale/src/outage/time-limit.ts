import { firstValueFrom, from, timeout } from 'rxjs';
import { OutageException } from './outage.exception.js';

const LIMIT_MS = 3_000;

/**
 * Stops waiting for a read after 3 s. Never use it for a write: that would go on, and the client's retry would repeat it.
 *
 * @throws OutageException
 */
export function withTimeLimit<T>(read: Promise<T>): Promise<T> {
  const giveUp = (): never => {
    throw new OutageException();
  };
  return firstValueFrom(from(read).pipe(timeout({ first: LIMIT_MS, with: giveUp })));
}
