import { expect, test } from '@jest/globals';
import { Redis } from 'ioredis';
import { randomOf } from '../../../testkit/campaign/plan.ts';
import { REFUSALS, refuseWrites } from '../../../testkit/campaign/refusals.ts';
import { startRedis } from '../../../testkit/servers/redis-server.ts';
import { RedisServer } from '../../../testkit/simulation/redis/server.ts';
import { Machine } from '../../../testkit/simulation/world/machine.ts';
import { acquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/acquire.js';
import { claimScript } from '../../../libs/redis-lock/src/store/redis/scripts/claim.js';
import { finishScript } from '../../../libs/redis-lock/src/store/redis/scripts/finish.js';
import { inspectScript } from '../../../libs/redis-lock/src/store/redis/scripts/inspect.js';
import { handOffScript, joinScript } from '../../../libs/redis-lock/src/store/redis/scripts/join.js';
import { pingScript } from '../../../libs/redis-lock/src/store/redis/scripts/ping.js';
import { releaseScript } from '../../../libs/redis-lock/src/store/redis/scripts/release.js';
import { renewAllScript, renewScript } from '../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { storeResultScript } from '../../../libs/redis-lock/src/store/redis/scripts/store-result.js';
import type { Script } from '../../../libs/redis-lock/src/store/redis/scripts/script.js';
import { shareAcquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/acquire.js';
import { shareHoldersScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/holders.js';
import {
  shareReduceScript,
  shareReleaseScript,
} from '../../../libs/redis-lock/src/store/redis/scripts/shares/release.js';
import { shareRenewScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/renew.js';
import * as redlock from './redlock-scripts.js';
import { describeWithRedisServer, newRedis, uniquePrefix } from '../../support/servers/redis.js';
import { batchScript } from '../../../libs/redis-lock/src/store/redis/scripts/batch.js';

const MINUTE = 60_000;
/** Far enough ahead that no lease ends on the way. */
const START_US = 1_900_000_000_000_000;
const STEPS = 400;

type AnyScript = Pick<Script<readonly unknown[], unknown>, 'name' | 'keys' | 'lua'>;
type Step = readonly [script: AnyScript, ...args: (string | number)[]];

/** Random steps of a few members, with tokens that they were given. */
class Steps {
  private readonly tokens: string[] = [String(START_US)];

  constructor(private readonly random: () => number) {}

  /** Keeps the tokens that a reply names. */
  learn(answer: unknown): void {
    const found = JSON.stringify(answer).match(/\b19\d{14}\b/g) ?? [];
    this.tokens.push(...found);
    if (this.tokens.length > 6) this.tokens.splice(0, this.tokens.length - 6);
  }

  plain(): Step {
    const { member, token, owner } = this;
    const place = this.any([[], ['0', '!'], ['0', ''], [token, '!']]);
    return this.any<Step>([
      [acquireScript, member, MINUTE, 9e15, ...place],
      [acquireScript, member, 2 * MINUTE, 9e15, ...place],
      [releaseScript, member, this.any([token, '']), this.any([0, 0, MINUTE])],
      [releaseScript, member, token, this.any([0, MINUTE]), this.member, MINUTE, '0', '!'],
      [renewScript, owner, 3 * MINUTE],
      [renewAllScript, owner, 4 * MINUTE],
      [batchScript, 'acquire', 1, 3 + place.length, MINUTE, 9e15, ...place, member],
      [batchScript, 'release', 1, 3, token, 0, member],
      [joinScript, member, token, MINUTE],
      [handOffScript, member, token, MINUTE],
      [storeResultScript, owner, 'answer', MINUTE],
      [claimScript, member, MINUTE, 9e15, ...place],
      [finishScript, owner, 'answer', MINUTE],
      [inspectScript],
    ]);
  }

  shared(): Step {
    const { member, token, owner } = this;
    const permits = this.any([1, 1, 2, 3]);
    const place = this.any([[], ['0', '!'], [token, '!']]);
    return this.any<Step>([
      [shareAcquireScript, member, MINUTE, 9e15, permits, 3, ...place],
      [shareReleaseScript, member, this.any([token, '']), permits, this.any([0, 0, MINUTE])],
      [shareRenewScript, owner, permits, 2 * MINUTE],
      [shareReduceScript, owner, permits],
      [shareHoldersScript],
    ]);
  }

  redlock(): Step {
    const { member, token, owner } = this;
    return this.any<Step>([
      [redlock.acquireScript, member, token, MINUTE, 9e15, ...this.any([[], ['+']])],
      [redlock.releaseScript, member, this.any([token, '']), this.any([0, 0, MINUTE])],
      [redlock.renewScript, owner, 2 * MINUTE],
      [redlock.tokenScript, member, String(Number(token) + 1)],
      [redlock.undoScript, owner],
      [redlock.inspectScript],
    ]);
  }

  private get member(): string {
    return this.any(['a#1', 'a#2', 'b#1', 'c#17']);
  }

  private get token(): string {
    return this.any(this.tokens);
  }

  private get owner(): string {
    return `${this.member}/${this.token}`;
  }

  private any<T>(all: readonly T[]): T {
    return all[Math.floor(this.random() * all.length)] as T;
  }
}

describeWithRedisServer('The simulated Redis', () => {
  test.each(['plain', 'shared', 'redlock'] as const)(
    'returns the same replies and stores the same data as Redis: %s locks',
    async (kind) => {
      const redis = newRedis();
      const prefix = uniquePrefix();
      try {
        const simulated = new RedisServer(new Machine('simulated', { wallMs: Date.now() }));
        const steps = new Steps(randomOf(7));
        const began = performance.now();
        for (let step = 0; step < STEPS; step++) {
          const [script, ...args] = steps[kind]();
          // Both have the same clock: what a script would ask for stands in it.
          const us = START_US + step * 1_500_000;
          const time = `{'${Math.floor(us / 1e6)}', '${us % 1e6}'}`;
          const lua = script.lua.replaceAll("redis.call('TIME')", time);
          const keys = script.keys.map((key) => (key === 'fence' ? `${prefix}:fence` : `${prefix}:{k}:${key}`));
          const words = args.map(String);
          const now = performance.now() - began;
          const ours = attempt(() => simulated.run('eval', [lua, keys.length, ...keys, ...words], now, NOBODY));
          const real = await redis.eval(lua, keys.length, ...keys, ...words).catch(kindOfError);
          const data = await dataIn(redis, prefix);
          const where = `step ${step}: ${script.name} ${words.join(' ')}`;
          expect({ where, answer: timedAs(ours, real) }).toEqual({ where, answer: real });
          expect({ where, data: timedAs(dataOf(simulated), data) }).toEqual({ where, data });
          steps.learn(real);
          // Keys expire in real time, so on a busy machine a short expiry would run out over the next steps.
          for (const key of simulated.data.keys()) {
            const left = simulated.data.PTTL(key);
            if (left < 0 || left > MINUTE / 2) continue;
            simulated.run('pexpire', [key, MINUTE], performance.now() - began, NOBODY);
            await redis.pexpire(key, MINUTE);
          }
        }
      } finally {
        await redis.del(await redis.keys(`${prefix}:*`));
        redis.disconnect();
      }
    },
  );

  test.each(REFUSALS)('refuses the same commands as Redis, and then recovers: %s', async (refusal) => {
    const server = await startRedis();
    const redis = new Redis(server.url);
    const simulated = new RedisServer(new Machine('simulated'));
    const compare = async (name: string, ...args: string[]): Promise<unknown> => {
      const real = await redis.call(name, ...args).catch(kindOfError);
      expect([name, args, attempt(() => simulated.run(name, args, 0, NOBODY))]).toEqual([name, args, real]);
      return real;
    };
    const ping = async (): Promise<unknown> => compare('eval', pingScript.lua, '2', 'ping', 'fence');
    try {
      const recover = await refuseWrites(redis, refusal);
      simulated.refusal = refusal;
      expect(await ping()).toBe(refusal);
      await compare('PING');
      for (const command of COMMANDS) {
        const [name = '', ...args] = command.split(' ');
        const words = `'${command.replaceAll(' ', "', '")}'`;
        await compare(name, ...args);
        await compare('eval', `return redis.call(${words})`, '0');
        await compare('eval', `return type(redis.pcall(${words}))`, '0');
        await compare('eval', `redis.pcall(${words}) return redis.call('SET', 'other', 'v')`, '0');
      }
      await recover();
      simulated.refusal = undefined;
      expect(await ping()).toBe(0);
    } finally {
      redis.disconnect();
      await server.stop();
    }
  });
});

const COMMANDS = [
  'SET k v, SET k v XX, HSET k f v, ZADD k XX 1 m, DEL k, HDEL k f, PEXPIRE k 1, ZREM k m, ZPOPMIN k',
  'GET k, EXISTS k, PTTL k, HGET k f, HMGET k f, HKEYS k, ZCARD k, ZSCORE k m, ZRANGE k 0 1, PUBLISH c m',
].flatMap((line) => line.split(', '));

const NOBODY = { hear: (): void => undefined };

function attempt(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    return kindOfError(error);
  }
}

/** Redis adds where in the script an error was. */
function kindOfError(error: unknown): string {
  return /WRONGTYPE|FOREIGN|OOM|MISCONF|NOREPLICAS|READONLY/.exec(String(error))?.[0] ?? String(error);
}

/** The same value, with the lengths of time of the other one where they differ by less than a moment. */
function timedAs(value: unknown, other: unknown): unknown {
  if (typeof value === 'number' && typeof other === 'number') {
    return other > 1_000 && Math.abs(value - other) < 2_000 ? other : value;
  }
  if (Array.isArray(value) && Array.isArray(other)) return value.map((each, index) => timedAs(each, other[index]));
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const entries = Object.entries(value).map(([key, each]) => [key, timedAs(each, Reflect.get(Object(other), key))]);
  return Object.fromEntries(entries) as unknown;
}

function dataOf({ data }: RedisServer): Record<string, unknown> {
  const all = data.keys().map((key) => {
    const value = data.entries.get(key)?.value;
    const shown = value instanceof Map ? Object.fromEntries(value) : value;
    const listed = Array.isArray(shown) ? shown.flatMap(({ member, score }) => [member, String(score)]) : shown;
    return [key, { value: listed, left: data.PTTL(key) }];
  });
  return Object.fromEntries(all) as Record<string, unknown>;
}

async function dataIn(redis: Redis, prefix: string): Promise<Record<string, unknown>> {
  const readers: Record<string, (key: string) => Promise<unknown>> = {
    hash: async (key) => redis.hgetall(key),
    zset: async (key) => redis.zrange(key, 0, -1, 'WITHSCORES'),
    string: async (key) => redis.get(key),
  };
  const entries = (await redis.keys(`${prefix}:*`)).map(async (key) => {
    const value = await readers[await redis.type(key)]?.(key);
    return [key, { value, left: await redis.pttl(key) }] as const;
  });
  return Object.fromEntries(await Promise.all(entries));
}
