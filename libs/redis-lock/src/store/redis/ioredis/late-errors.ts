import type { Redis } from 'ioredis';

function ignore(): void {}

/**
 * A socket that is closed during its TLS handshake can fail twice. ioredis listens only for the first error, so the
 * second would end the process.
 */
export function ignoreLateErrors(redis: Redis): void {
  const disconnect = redis.disconnect.bind(redis);
  redis.disconnect = (reconnect): void => {
    const socket = redis.stream as Partial<Redis['stream']> | undefined;
    socket?.off?.('error', ignore).on('error', ignore);
    disconnect(reconnect);
  };
}
