import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { randomOf } from '../../testkit/campaign/plan.ts';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { SEED } from '../support/assertions/seed.js';
import { describeBothWays } from './support/versions.js';

describeWithRedisServer('Idempotent calls of both versions', () => {
  describe.each(['one Redis', 'a Cluster'] as const)('on %s', (topology) => {
    describeBothWays(topology, ({ first, second }) => {
      test('succeed once each and never overlap, among failures and plain locks', async () => {
        const clients = [first, second, first, second].map((version) => version.client());
        const random = randomOf(SEED);
        const inside = new Set<string>();
        const done = new Map<string, object>();
        const faults: string[] = [];
        const ranOn = new Set<number>();
        const alone = async (key: string): Promise<void> => {
          if (inside.has(key)) faults.push(`two calls are inside ${key}`);
          inside.add(key);
          await turn();
          inside.delete(key);
        };
        const call = async (key: string, at: number): Promise<void> => {
          const client = clients[at] ?? first.locks;
          const options = { fair: random() < 0.1 };
          if (random() < 0.1) await client.run(key, async () => alone(key), options);
          const work = async (): Promise<object> => {
            await alone(key);
            if (random() < 0.3) throw new RangeError('declined');
            if (done.has(key)) faults.push(`${key} ran twice`);
            ranOn.add(at % 2);
            done.set(key, { run: done.size, at: new Date() });
            return done.get(key) ?? {};
          };
          await client.idempotent(key, work, options).then(
            (result) => expect(result).toEqual(done.get(key)),
            (error: unknown) => expect(error).toBeInstanceOf(RangeError),
          );
        };
        for (let round = 0; round < 10; round++) {
          const keyOf = (index: number): string => `pay:${index % 7 ? '' : '{tag}'}${round}:${index % 21}`;
          await Promise.all(
            Array.from({ length: 100 }, async (_, index) => call(keyOf(index), Math.floor(random() * 4))),
          );
        }
        expect([faults, ranOn.size]).toEqual([[], 2]);
        for (const key of done.keys()) expect(await second.locks.isLocked(key)).toBe(false);
      });
    });
  });
});
