import { expect, test } from '@jest/globals';
import type { LockClient, LockOptions } from 'nestjs-redis-lock';
import { RESERVED_TOKENS, type AcquireCommand } from 'nestjs-redis-lock/store';
import { READER, WRITER } from '../../../libs/redis-lock/src/engine/model/shares.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { MINUTE, StoreFixture } from './store-fixture.js';

const KINDS: [string, AcquireCommand['share']][] = [
  ['plain locks', undefined],
  ['read locks', READER],
  ['write locks', WRITER],
  ['permits', { permits: 2, limit: 5 }],
];

describeWithRedis('Tokens while the counter is ahead of the clock', () => {
  const fixture = StoreFixture.use();
  const counter = async (): Promise<number> => Number(await fixture.redis.get(fixture.fence));

  /** An hour, as clients that don't ration tokens can leave it under load. The counter is even. */
  async function putAhead(): Promise<number> {
    const ahead = (Date.now() + 60 * MINUTE) * 1_000;
    await fixture.redis.set(fixture.fence, ahead);
    return ahead;
  }

  async function acquire(key: string, member: string, more: Partial<AcquireCommand> = {}): Promise<number> {
    return (await fixture.store.acquire({ key, member, leaseMs: MINUTE, withinMs: MINUTE, ...more })).token;
  }

  async function tokensOf(locks: LockClient, count: number, options: LockOptions = {}): Promise<number[]> {
    return Promise.all(Array.from({ length: count }, async () => locks.run('k', (lock) => lock.fencingToken, options)));
  }

  test.each(KINDS)('%s advance the counter by only two each, so that the clock catches up', async (_, share) => {
    const ahead = await putAhead();
    const tokens = [];
    for (const n of [1, 2, 3]) tokens.push(await acquire(`k${n}`, `m#0${n}`, { share }));
    expect([...tokens, await counter()].map((each) => each - ahead)).toEqual([1, 3, 5, 5]);
  });

  test.each(KINDS)('grants of %s also advance the counter by two each', async (_, share) => {
    const whole = share && { permits: share.limit, limit: share.limit };
    const token = await acquire('k', 'm#01', { share: whole });
    await acquire('k', 'n#01', { share, queue: { unseen: true } });
    const ahead = await putAhead();
    await fixture.store.release({ key: 'k', member: 'm#01', token, share: whole, minHoldMs: 0 });
    expect([await acquire('k', 'n#01', { share }), await counter()]).toEqual([ahead + 1, ahead + 1]);
  });

  test('different locks in a batch still share one token', async () => {
    await fixture.store.inspect('other');
    const ahead = await putAhead();
    const [, ...tokens] = await Promise.all([
      fixture.store.inspect('other'),
      acquire('a', 'm#01'),
      acquire('b', 'm#02'),
    ]);
    expect(tokens).toEqual([ahead + 1, ahead + 1]);
  });

  test('a member without the leading zero gets its reserved tokens, even in a batch that rations tokens', async () => {
    const { store } = fixture;
    const token = await acquire('k', 'm#01');
    await acquire('k', 'old#1', { queue: { unseen: true } });
    const ahead = await putAhead();
    const [, rationed] = await Promise.all([
      store.inspect('other'),
      acquire('free', 'm#02'),
      fixture.release(token, { member: 'm#01' }),
    ]);
    const granted = await acquire('k', 'old#1');
    expect([rationed, granted, await counter()]).toEqual([ahead + 1, ahead + 2, ahead + 2 + RESERVED_TOKENS]);
  });

  test.each([
    ['a plain lock', {}],
    ['a write lock', { mode: 'write' }],
  ] as const)('%s is not handed over without reserved tokens', async (_, options) => {
    await putAhead();
    const locks = fixture.client();
    const tokens = await tokensOf(locks, 5, options);
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
    expect([tokens.map((token) => token % 2), await counter()]).toEqual([[1, 1, 1, 1, 1], tokens.at(-1)]);
  });

  test('readers still enter together, and the next writer gets a larger token', async () => {
    const ahead = await putAhead();
    const locks = fixture.client();
    expect(await tokensOf(locks, 5, { mode: 'read' })).toEqual(Array(5).fill(ahead + 1));
    expect(await tokensOf(locks, 1, { mode: 'write' })).toEqual([ahead + 3]);
  });

  test('while the counter is only slightly ahead, tokens are even and numbers are reserved as usual', async () => {
    const { store } = fixture;
    await store.inspect('other');
    // A batch reads the clock once, so its second token meets the lead that the first one left.
    const [, first, , second] = await Promise.all([
      store.inspect('other'),
      acquire('k', 'm#01'),
      store.release({ key: 'k', member: 'm#01', minHoldMs: 0 }),
      acquire('k', 'm#02'),
    ]);
    expect([first % 2, second - first, (await counter()) - second]).toEqual([0, RESERVED_TOKENS + 2, RESERVED_TOKENS]);
  });

  test('one release that admits a thousand readers keeps the counter close to the clock', async () => {
    const token = await acquire('k', 'm#01', { share: WRITER });
    const readers = Array.from({ length: 1_000 }, (_, n) => `n#0${n + 1}`);
    await Promise.all(readers.map(async (member) => acquire('k', member, { share: READER, queue: { unseen: true } })));
    await fixture.store.release({ key: 'k', member: 'm#01', token, share: WRITER, minHoldMs: 0 });
    const [seconds, us] = await fixture.redis.time();
    expect((await fixture.store.holders('k')).permits).toBe(1_000);
    expect((await counter()) - (Number(seconds) * 1e6 + Number(us))).toBeLessThan(1_000);
  });
});
