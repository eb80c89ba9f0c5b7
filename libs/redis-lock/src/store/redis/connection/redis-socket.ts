import type { Socket } from 'node:net';
import type { Redis } from 'ioredis';

/** The members of a connection's socket that the library uses. */
export type RedisSocket = Pick<Socket, 'bytesRead' | 'writable' | 'cork' | 'uncork' | 'destroy'>;

/** The current socket of a connected client; undefined if `stream`, which ioredis doesn't document, isn't one. */
export function socketOf(redis: Redis): RedisSocket | undefined {
  const socket = redis.stream as Partial<RedisSocket> | undefined;
  return typeof socket?.cork === 'function' && typeof socket.bytesRead === 'number'
    ? (socket as RedisSocket)
    : undefined;
}
