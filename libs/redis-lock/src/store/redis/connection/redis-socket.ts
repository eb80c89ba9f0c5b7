import type { Socket } from 'node:net';
import type { Redis } from 'ioredis';
import { warnOfChangedDependency } from '../../../shared/changed-dependency.js';
import type { Notices } from '../../../shared/warnings.js';

/** The members of a connection's socket that the library uses. */
export type RedisSocket = Pick<Socket, 'bytesRead' | 'cork' | 'uncork' | 'destroy'>;

/**
 * Creates a function that returns the current socket of a connected client. ioredis declares `stream`, but doesn't
 * document it. If it's missing, the function warns once and returns undefined.
 */
export function createSocketGetter(redis: Redis, warnings: Notices): () => RedisSocket | undefined {
  let hasWarned = false;
  return () => {
    const socket = redis.stream as Partial<RedisSocket> | undefined;
    if (typeof socket?.cork === 'function' && typeof socket.bytesRead === 'number') return socket as RedisSocket;
    if (!hasWarned) {
      const consequence = 'a connection that has gone silent is not replaced, and commands use more packets';
      warnOfChangedDependency(warnings, { dependency: 'ioredis', member: 'Redis.stream', consequence });
    }
    hasWarned = true;
    return undefined;
  };
}
