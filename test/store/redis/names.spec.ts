import { createRequire } from 'node:module';
import { describe, expect, test } from '@jest/globals';
import { Cluster } from 'ioredis';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { tokenCounterKey, physicalKey } from '../../../libs/redis-lock/src/store/redis/physical-key.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';

describe('The name of a lock in Redis', () => {
  const fromHere = createRequire(import.meta.url);
  /** Of ioredis: the hash slot of a key in a Cluster. */
  const slotOf = createRequire(fromHere.resolve('ioredis'))('cluster-key-slot') as (key: string) => number;

  const keys = [
    ...String.raw`a b {a} {a}b b{a} b{a}c {a}{b} {b}{a} a{}b {} }{ }{a} { } {{a}} {a a} {}a {}{a} {a}{}`.split(' '),
    ...'k {k} {k}:queue {k}:waiters k:queue k:waiters k}:queue k} {k}} {{k} fence inbox:a 💰 {💰}'.split(' '),
    ...String.raw`\ \( \) \\ {\} {\(} \{a} {a}\ a\}`.split(' '),
    ' ',
  ];

  test("is <prefix>:{<key>}, and keeps the key's own hash tag", () => {
    expect(physicalKey('lock', 'a')).toBe('lock:{a}');
    expect(physicalKey('lock', 'order:7:9')).toBe('lock:{order:7:9}');
    expect(physicalKey('lock', '{a}b')).toBe(String.raw`lock:{a}\(a\)b}`);
    expect(slotOf(physicalKey('lock', '{a}b'))).toBe(slotOf('a'));
    expect(slotOf(physicalKey('lock', 'b:{a}:c'))).toBe(slotOf('{a}'));
    expect(slotOf(physicalKey('lock', '{}{a}'))).toBe(slotOf('a'));
  });

  test('differs for every key, as do the names of its queue and its waiters', () => {
    const all = keys.flatMap((key) => namesOf('lock', key));
    all.push(tokenCounterKey('lock'));
    expect(all.filter((name, index) => all.indexOf(name) !== index)).toEqual([]);
  });

  test.each(keys)('shares a slot with its queue and its waiters: %j', (key) => {
    const [lock, queue, waiters] = namesOf('lock', key).map(slotOf);
    expect([queue, waiters]).toEqual([lock, lock]);
  });

  test('spreads over the slots', () => {
    const slots = new Set(Array.from({ length: 1_000 }, (_, index) => slotOf(physicalKey('lock', `order:${index}`))));
    expect(slots.size).toBeGreaterThan(900);
  });

  test('differs for a thousand random keys of braces and backslashes, each within one slot', () => {
    const letters = String.raw`{}\()a:`;
    const letter = (): string => letters[Math.floor(Math.random() * letters.length)] ?? '';
    const keyOf = new Map<string, string>();
    const wrong: string[][] = [];
    for (let round = 0; round < 1_000; round++) {
      const key = Array.from({ length: 1 + (round % 7) }, letter).join('');
      const all = namesOf('lock', key);
      if (new Set(all.map(slotOf)).size > 1) wrong.push(all);
      for (const name of all) {
        if ((keyOf.get(name) ?? key) !== key) wrong.push([name, key, String(keyOf.get(name))]);
        keyOf.set(name, key);
      }
    }
    expect(wrong).toEqual([]);
  });

  test('differs for every prefix', () => {
    expect(physicalKey('shop', 'eu:{a}')).not.toBe(physicalKey('shop:eu', '{a}'));
  });

  function namesOf(prefix: string, key: string): string[] {
    const name = physicalKey(prefix, key);
    return [name, `${name}:queue`, `${name}:waiters`];
  }
});

describeWithRedisServer("ioredis's keyPrefix", () => {
  const fixture = LockFixture.use();
  const keyPrefix = 'staging:';
  const address = (): { host: string; port: number } => ({ host: '127.0.0.1', port: fixture.server.port });
  const warnings = (): string[] => fixture.warnings.filter((warning) => warning.includes('keyPrefix'));

  test.each<[string, () => LockClientOptions['connection']]>([
    ['options', () => ({ ...address(), keyPrefix })],
    ['a URL', () => `${fixture.server.url}?keyPrefix=${keyPrefix}`],
    ['a client', () => fixture.userClient({ keyPrefix })],
    ['Sentinel options', () => ({ sentinels: [address()], name: 'main', keyPrefix })],
    ['Cluster options', () => ({ cluster: [address()], options: { redisOptions: { keyPrefix } } })],
    ['a Cluster client', () => new Cluster([address()], { keyPrefix, lazyConnect: true })],
  ])('in %s needs a "prefix", and logs a warning unless that contains it', (_, connection) => {
    fixture.client({ connection: connection(), prefix: 'staging:lock' });
    expect(warnings()).toEqual([]);
    expect(() => fixture.client({ connection: connection(), prefix: undefined })).toThrow("write prefix: 'lock'");
    fixture.client({ connection: connection(), prefix: 'shop' });
    expect(warnings()).toEqual(
      Array(2).fill(expect.stringMatching(/keyPrefix 'staging:'.* Set "prefix".* Stop all nodes/)),
    );
  });

  test('on any of the Redlock servers logs a warning', () => {
    const nodes = ['shop:', keyPrefix, undefined].map((each, at) => ({
      host: '127.0.0.1',
      port: fixture.server.port,
      db: at,
      keyPrefix: each,
    }));
    fixture.client({ connection: undefined, nodes, prefix: 'shop' });
    expect(warnings()).toEqual([expect.stringContaining("keyPrefix 'staging:'")]);
  });

  test.each([
    ['shop:staging:', 'shop:staging', 0],
    ['shop:staging', 'shop:staging:lock', 0],
    ['staging:', 'shop-staging', 0],
    ['staging', 'staginglock', 0],
    ['{shop}/staging/', 'shop:staging', 0],
    ['shop:staging:', 'shop', 1],
    ['prod:', 'products', 1],
    ['app1:', 'app10', 1],
    ['shop:预发:', 'shop', 1],
  ])('%j with the prefix %j logs %d warnings', (given, prefix, count) => {
    fixture.client({ connection: { ...address(), keyPrefix: given }, prefix });
    expect(warnings()).toHaveLength(count);
  });

  test.each<[LockClientOptions, number]>([
    [{ prefix: 'lock' }, 1],
    [{ prefix: undefined, warnings: { KEY_PREFIX_IGNORED: 'off' } }, 0],
  ])('keeps the default prefix with %j', async (options, count) => {
    const locks = fixture.client({ connection: { ...address(), keyPrefix }, ...options });
    expect(await locks.run('order', () => fixture.redis.exists('lock:{order}'))).toBe(1);
    expect(warnings()).toHaveLength(count);
  });

  test(`stops a client that has a "prefix" with warnings: 'throw'`, () => {
    const connection = { ...address(), keyPrefix };
    expect(() => fixture.client({ connection, prefix: 'shop', warnings: 'throw' })).toThrow('[KEY_PREFIX_IGNORED]');
  });

  test('logs nothing if it is empty', () => {
    fixture.client({ connection: fixture.userClient({}), prefix: undefined });
    expect(warnings()).toEqual([]);
  });
});
