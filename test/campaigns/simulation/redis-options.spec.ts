import { describe, expect, test } from '@jest/globals';
import { RedisData } from '../../../testkit/simulation/redis/data.ts';
import { RedisServer } from '../../../testkit/simulation/redis/server.ts';
import { Machine } from '../../../testkit/simulation/world/machine.ts';
import { describeWithRedis, newRedis, uniquePrefix } from '../../support/servers/redis.js';

const REFUSED = "The simulated Redis doesn't implement";

/** Their further arguments are keys, fields or members. */
const WITHOUT_OPTIONS = ['DEL', 'EXISTS', 'HDEL', 'HMGET', 'HSET', 'ZREM'];

const UNKNOWN_OPTIONS = [
  'GET k x',
  'HGET k f x',
  'HKEYS k x',
  'INFO keyspace',
  'PEXPIRE k 1 GT',
  'PTTL k x',
  'PUBLISH c m x',
  'PUBSUB CHANNELS c',
  'SET k v NX',
  'SET k v EX 1',
  'SET k v PX',
  'TIME x',
  'ZADD k GT 1 m',
  'ZADD k XX CH 1 m',
  'ZADD k 1 m 2 n',
  'ZCARD k x',
  'ZPOPMIN k 2',
  'ZRANGE k 0 1 REV',
  'ZRANGE k (0 1 BYSCORE',
  'ZRANGE k 0 1 BYSCORE LIMIT 0 -1',
  'ZSCORE k m x',
];

function simulated(): (name: string, ...args: string[]) => unknown {
  const server = new RedisServer(new Machine('simulated'));
  return (name, ...args) => server.run(name, args, 0, { hear: () => undefined });
}

describe('The simulated Redis refuses', () => {
  test.each([...UNKNOWN_OPTIONS, 'SCRIPT FLUSH', 'PING x', 'INCR k'])('%s', (command) => {
    const [name = '', ...args] = command.split(' ');
    expect(() => simulated()(name, ...args)).toThrow(`${REFUSED} ${name}`);
  });

  test.each([...UNKNOWN_OPTIONS, 'INCR k'])('%s in a script, even under pcall', (command) => {
    const lua = `redis.pcall('${command.replaceAll(' ', "', '")}')`;
    expect(() => simulated()('eval', lua, '0')).toThrow(expect.objectContaining({ name: 'TypeError' }));
  });

  test('an unknown option for every command that takes options', () => {
    const commands = Object.getOwnPropertyNames(RedisData.prototype).filter((name) => /^[A-Z]+$/.test(name));
    const tried = UNKNOWN_OPTIONS.map((command) => command.split(' ')[0]);
    expect(new Set([...tried, ...WITHOUT_OPTIONS])).toEqual(new Set(commands));
  });
});

describeWithRedis('The simulated Redis replies as Redis does', () => {
  test.each([
    'SET k a XX, SET k a XX KEEPTTL GET, EXISTS k, SET k b GET, SET k c XX, SET k d xx get, GET k',
    'ZADD k XX 1 a, EXISTS k, ZADD k NX 1 a, ZADD k NX 2 a, ZSCORE k a, ZADD k XX 3 a, ZADD k XX 4 b, ZRANGE k 0 -1 WITHSCORES',
    'ZADD k 1 a, ZADD k 2 b, ZADD k 3 c, ZRANGE k 2 inf BYSCORE LIMIT 0 1, ZRANGE k -inf +inf BYSCORE LIMIT 1 5, ZRANGE k 0 -5',
  ])('%s', async (commands) => {
    const [redis, run, key] = [newRedis(), simulated(), uniquePrefix()];
    try {
      for (const command of commands.split(', ')) {
        const [name = '', , ...args] = command.split(' ');
        expect([command, run(name, key, ...args)]).toEqual([command, await redis.call(name, key, ...args)]);
      }
    } finally {
      await redis.del(key);
      redis.disconnect();
    }
  });
});
