import type { RedisData } from './data.ts';

/** Why a server that is up refuses writes. */
export type Refusal = keyof typeof REPLIES;

export const REPLIES = {
  OOM: "OOM command not allowed when used memory > 'maxmemory'.",
  MISCONF: "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk.",
  NOREPLICAS: 'NOREPLICAS Not enough good replicas to write.',
  READONLY: "READONLY You can't write against a read only replica.",
};

const GROWING = ['SET', 'HSET', 'ZADD'];
const WRITES = [...GROWING, 'DEL', 'HDEL', 'PEXPIRE', 'ZREM', 'ZPOPMIN'];

/**
 * Wraps the data so that it refuses the writes of one script or command. A server that is out of memory refuses only
 * commands that can use more, and lets a script continue after any write, even one that changed nothing.
 */
export function refusingWrites(data: RedisData, refusal: Refusal | undefined) {
  if (!refusal) return data;
  let refused = refusal === 'OOM' ? GROWING : WRITES;
  return new Proxy(data, {
    get:
      (_, name: string) =>
      (...args: unknown[]) => {
        if (refused.includes(name)) throw new Error(REPLIES[refusal]);
        if (WRITES.includes(name)) refused = [];
        return Reflect.get(data, name).apply(data, args);
      },
  });
}
