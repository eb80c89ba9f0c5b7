import { expect, test } from '@jest/globals';
import type { LockClient, LockDetails, ListOptions } from 'nestjs-redis-lock';
import { startNodes } from '../../../testkit/topologies/index.ts';
import { physicalKey } from '../../../libs/redis-lock/src/store/redis/physical-key.js';
import { documentedPermissions, makeUser, refusals } from '../../support/servers/acl.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedis, LONG_COMMAND_TIMEOUT, testWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedis('list', () => {
  const fixture = LockFixture.use();

  /** Writes locks as another process would. */
  async function hold(keys: readonly string[]): Promise<void> {
    const writes = fixture.redis.pipeline();
    keys.forEach((key, index) => {
      const name = physicalKey(fixture.prefix, key);
      const token = 1_700_000_000_000_000 + index;
      writes.hset(name, `web-1-4711-${'a'.repeat(32)}#${index + 1}/${token}`, '9000000000000').pexpire(name, 600_000);
    });
    await writes.exec();
  }

  async function pagesOf(client: LockClient, options: ListOptions): Promise<LockDetails[][]> {
    const pages: LockDetails[][] = [];
    let cursor: string | undefined;
    do {
      const page = await client.list({ ...options, cursor });
      pages.push([...page.locks]);
      // A round trip through a URL.
      cursor = page.cursor && (new URL(`http://localhost/?at=${page.cursor}`).searchParams.get('at') ?? '');
    } while (cursor !== undefined);
    return pages;
  }

  testWithRedisServer(
    'lists each lock exactly once with Redlock, although a server comes back between two pages',
    async () => {
      const nodes = await startNodes(3);
      fixture.closeLater(async () => Promise.all(nodes.map(async (node) => node.stop())));
      const urls = nodes.map(({ url }) => url);
      const options = {
        connection: undefined,
        nodes: urls,
        nodeTimeout: '1s',
        commandTimeout: LONG_COMMAND_TIMEOUT,
      } as const;
      const keys = ['order:1', 'order:2', 'order:3'];
      for (const key of keys) await fixture.client(options).acquire(key, { ttl: '5m', wait: '10s' });
      nodes[0]?.pause();
      const client = fixture.client(options);
      const { locks, cursor } = await client.list({ limit: 1 });
      nodes[0]?.resume();
      await waitFor(async () => (await client.health()).status === 'up');
      const found = [...locks];
      for (let next = cursor; next !== undefined;) {
        const page = await client.list({ limit: 1, cursor: next });
        found.push(...page.locks);
        next = page.cursor;
      }
      expect(found.map(({ key }) => key).sort()).toEqual(keys);
    },
  );

  testWithRedisServer.each([1, 97, 1_000])('lists each of many locks exactly once, on pages of %d', async (limit) => {
    const count = limit === 1 ? 300 : 5_000;
    const keys = Array.from({ length: count }, (_, n) => `order:${n}`);
    await hold(keys);
    // Noise: unrelated data, and the other keys that the library stores.
    const noise = fixture.redis.pipeline();
    for (let n = 0; n < count; n++) noise.set(`session:${n}`, 'x').set(`${fixture.prefix}:{order:${n}}:answer`, 'x');
    await noise.exec();
    const pages = await pagesOf(fixture.client(), { limit });
    const last = pages.pop();
    expect(pages.every((page) => page.length === limit)).toBe(true);
    expect(last?.length).toBeLessThanOrEqual(limit);
    expect([...pages, last ?? []].flat().map(({ key }) => key).sort()).toEqual(keys.sort()); // prettier-ignore
  });

  test('lists a lock that stays held exactly once, while others come and go', async () => {
    const staying = Array.from({ length: 1_000 }, (_, n) => `stays:${n}`);
    await hold(staying);
    const client = fixture.client();
    const found: string[] = [];
    let cursor: string | undefined;
    for (let page = 0; page === 0 || cursor !== undefined; page++) {
      const passing = Array.from({ length: 20 }, (_, n) => `passes:${page}:${n}`);
      await hold(passing);
      const listed = await client.list({ limit: 50, cursor });
      await fixture.redis.del(passing.map((key) => fixture.redisKey(key)));
      found.push(...listed.locks.map(({ key }) => key).filter((key) => key.startsWith('stays:')));
      cursor = listed.cursor;
    }
    expect(found.sort()).toEqual(staying.sort());
  });

  test('inspects, lists and force-releases each key separately, whatever its characters', async () => {
    // prettier-ignore
    const keys = [
      'order:7', 'order: 7', ' ', '😀', '订单:7', '{a}b', 'a{b}', '{', '}{', '{}', '\\', '\\(', '*', '?', '[a]', 'a\nb', '-', '^',
      'a:queue', 'fence', '__proto__', 'x'.repeat(1_024),
    ];
    const [holder, client] = [fixture.client(), fixture.client()];
    const locks = await Promise.all(keys.map(async (key) => holder.acquire(key, { ttl: '1m' })));
    expect((await pagesOf(client, { limit: 5 })).flat().map(({ key }) => key).sort()).toEqual([...keys].sort()); // prettier-ignore
    for (const [index, key] of keys.entries()) {
      const token = locks[index]?.fencingToken;
      expect(await client.inspect(key)).toMatchObject({ key, holders: [{ token }] });
      expect((await pagesOf(client, { match: key })).flat().map((lock) => lock.key)).toContain(key);
      expect(await client.forceRelease(key)).toMatchObject({ released: [{ token }] });
      expect(await client.isLocked(key)).toBe(false);
    }
  });

  test('matches the whole key, with * for any text and ? for one character', async () => {
    const keys = ['order:7', 'order:77', 'order:7:paid', 'reorder:7', 'order:😀', '{shop}:order:7', 'order:[7]'];
    await hold(keys);
    const client = fixture.client();
    const matching = async (match: string): Promise<string[]> =>
      (await client.list({ match })).locks.map(({ key }) => key).sort();
    expect(await matching('order:7')).toEqual(['order:7']);
    expect(await matching('order:?')).toEqual(['order:7', 'order:😀']);
    expect(await matching('order:*')).toEqual(keys.filter((key) => key.startsWith('order:')).sort());
    expect(await matching('*order:7')).toEqual(['order:7', 'reorder:7', '{shop}:order:7'].sort());
    expect(await matching('{shop}:*')).toEqual(['{shop}:order:7']);
    expect(await matching('order:[7]')).toEqual(['order:[7]']);
    expect(await matching('order')).toEqual([]);
  });

  test('lists semaphores and read/write locks with all their holders, and no free keys', async () => {
    const client = fixture.client();
    const uploads = client.semaphore('uploads', { permits: 3 });
    const locks = [
      await uploads.acquire(),
      await uploads.acquire(),
      await client.readWrite('catalogue').read.acquire(),
    ];
    const listed = (await client.list()).locks
      .map(({ key, kind, holders }) => `${key}: ${kind}, ${holders.length}`)
      .sort();
    expect(listed).toEqual(['catalogue: readWrite, 1', 'uploads: semaphore, 2']);
    for (const lock of locks) await lock.release();
    expect((await client.list()).locks).toEqual([]);
  });

  test.each([
    [{ limit: 0 }, /"limit" must be .*from 1 to 1000 \(got 0\)/],
    [{ limit: 1_001 }, /"limit"/],
    [{ limit: '5' as never }, /"limit"/],
    [{ match: '' }, /"match"/],
    [{ cursor: 'none' }, /"cursor" must be .*\(got "none"\)\. Omit it/],
    [{ cursor: Buffer.from('["","x"]').toString('base64url') }, /"cursor"/],
    [{ cursor: 7 as never }, /"cursor"/],
    [{ pattern: 'order:*' } as never, /unknown option "pattern"/],
  ])('rejects the options %j', async (options: ListOptions, message) => {
    expect(await rejection(fixture.client().list(options))).toMatchObject({
      code: 'LOCK_ARGUMENT',
      details: expect.stringMatching(message),
    });
  });

  testWithRedisServer('needs SCAN in addition to the documented rights, unlike inspect and forceRelease', async () => {
    const rights = documentedPermissions(fixture.prefix);
    await makeUser([fixture.server], 'locks', rights);
    await makeUser([fixture.server], 'admin', [...rights, '+scan']);
    const urlOf = (name: string): string => fixture.server.url.replace('://', `://${name}:secret@`);
    const [client, admin] = [
      fixture.client({ connection: urlOf('locks') }),
      fixture.client({ connection: urlOf('admin') }),
    ];
    const lock = await client.acquire('order');
    const waiting = fixture.client().acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    expect(await client.inspect('order')).toMatchObject({ holders: [{ token: lock.fencingToken }], waiting: 1 });
    const error = { code: 'LOCK_UNAVAILABLE', retryable: false, details: expect.stringMatching(/SCAN.*permissions/) };
    expect(await rejection(client.list())).toMatchObject(error);
    expect((await admin.list()).locks).toMatchObject([{ key: 'order' }]);
    expect((await client.forceRelease('order')).released).toHaveLength(1);
    await (await waiting).release();
    expect(await refusals([fixture.server])).toEqual([expect.arrayContaining(['scan'])]);
  });
});
