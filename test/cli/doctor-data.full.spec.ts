import { expect, test } from '@jest/globals';
import { ClientFixture } from '../support/fixtures/client-fixture.js';
import { describeWithRedisServer, newRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { cli, runDoctor, withoutLatencyWarnings } from './support/cli.js';

const PERSISTENT = ['--appendonly', 'yes'];

describeWithRedisServer('In the stored data, the doctor reports', () => {
  const fixture = ClientFixture.of(() => ({}));

  async function withData(fill: (redis: ReturnType<typeof newRedis>) => Promise<unknown>): Promise<readonly string[]> {
    const server = await fixture.ownRedis(...PERSISTENT);
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    await fill(redis);
    return withoutLatencyWarnings((await runDoctor(['--url', server.url])).findings);
  }

  test('keys that the library has not written', async () => {
    const findings = await withData(async (redis) => {
      await redis.mset('lock:cache', 'x', 'lock:{page}', 'x');
      await redis.mset('lock:fence', '1797534070370000', 'lock:orders:fence', '1797534070370000');
    });
    expect(findings).toEqual([
      expect.stringMatching(/^WARN other data: .*lock:(cache, lock:\{page\}|\{page\}, lock:cache)$/),
    ]);
  });

  test('no problem with the token counters of a Cluster, even under a longer prefix', async () => {
    const token = '1797534070370000';
    expect(
      await withData(async (redis) => redis.mset('lock:fence:{1a}', token, 'lock:shop:eu:fence:{1a}', token)),
    ).toEqual([]);
  });

  test("another library's lock, without advising to delete it", async () => {
    const server = await fixture.ownRedis(...PERSISTENT);
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    await redis.set('lock:order:7', 'owner', 'PX', 60_000);
    const { stdout } = await cli(['doctor', '--url', server.url, '--json']);
    expect(stdout).toContain('live locks of another library');
    expect(stdout).not.toMatch(/delete/i);
  });

  test.each<[name: string, fill: (redis: ReturnType<typeof newRedis>, name: string) => Promise<unknown>]>([
    ['lock:{order:7}', async (redis, name) => redis.set(name, '1', 'PX', 60_000)],
    ['lock:{order:7}:queue', async (redis, name) => redis.lpush(name, 'x')],
    ['lock:{order:7}:members', async (redis, name) => redis.set(name, 'x')],
    ['lock:fence', async (redis, name) => redis.hset(name, 'a', 'b')],
  ])('unrelated data stored as %s', async (name, fill) => {
    expect(await withData(async (redis) => fill(redis, name))).toEqual([
      `WARN other data: Not written by this library: ${name}`,
    ]);
  });

  test('no problem with what the library writes for locks of every kind', async () => {
    const server = await fixture.ownRedis(...PERSISTENT);
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    const [first, second] = [0, 1].map(() => fixture.client({ connection: server.url, prefix: 'lock' }));
    if (!first || !second) throw new Error('There are no two clients');
    const { fencingToken } = await first.acquire('order:7');
    await first.semaphore('pool', { permits: 2 }).acquire({ take: 2 });
    await first.readWrite('catalogue').read.acquire();
    await first.idempotent('refund', async () => 'done', { keep: '1m' });
    await first.fence('order:7', fencingToken);
    const waiting = [
      second.acquire('order:7', { wait: '1m' }),
      second.semaphore('pool', { permits: 2 }).acquire({ wait: '1m' }),
      second.readWrite('catalogue').write.acquire({ wait: '1m' }),
    ];
    // These callers are still waiting when the test ends.
    for (const each of waiting) each.catch(() => undefined);
    await waitFor(async () => (await redis.keys('*:queue')).length === waiting.length);
    const parts = (await redis.keys('*')).map((name) => name.replace(/^lock:(\{.*\}:?)?/, ''));
    expect([...new Set(parts)].sort()).toEqual(['', 'answer', 'fence', 'highest', 'members', 'queue']);
    expect(withoutLatencyWarnings((await runDoctor(['--url', server.url])).findings)).toEqual([]);
  });

  test('a lock in its cooldown that has no expiry', async () => {
    const server = await fixture.ownRedis(...PERSISTENT);
    const held = await fixture.client({ connection: server.url, prefix: 'lock' }).acquire('order:7', { minHold: '1m' });
    await held.release();
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    expect(await redis.persist('lock:{order:7}')).toBe(1);
    expect(withoutLatencyWarnings((await runDoctor(['--url', server.url])).findings)).toEqual([
      'FAIL endless locks: No expiry, so they can never be acquired: lock:{order:7}',
    ]);
    expect((await cli(['doctor', '--url', server.url])).stdout).toContain('PEXPIRE them with your longest ttl');
  });

  test('held locks of every kind that have no expiry', async () => {
    const server = await fixture.ownRedis(...PERSISTENT);
    // With the highest pid of Linux, the name of a hold is long on every host.
    const { pid } = process;
    Object.defineProperty(process, 'pid', { value: 4_194_303 });
    const locks = fixture.client({ connection: server.url, prefix: 'lock', ttl: '10m' });
    Object.defineProperty(process, 'pid', { value: pid });
    await locks.acquire('order:7');
    await locks.semaphore('pool', { permits: 2 }).acquire();
    await locks.readWrite('catalogue').read.acquire();
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    expect(await redis.hkeys('lock:{order:7}')).toEqual([expect.stringContaining('-4194303-')]);
    const names = ['lock:{catalogue}', 'lock:{order:7}', 'lock:{pool}'];
    for (const name of names) await redis.persist(name);
    const findings = withoutLatencyWarnings((await runDoctor(['--url', server.url])).findings);
    expect(findings).toEqual([expect.stringMatching(/^FAIL endless locks: /)]);
    expect(findings[0]?.match(/lock:\{.*?\}/g)?.sort()).toEqual(names);
  });

  test('a waiter that is not subscribed', async () => {
    const findings = await withData(async (redis) => redis.zadd('lock:{order:7}:queue', 1, 'app-1-ab#1'));
    expect(findings).toEqual(['WARN queues: Waiting but not subscribed, so they are skipped: app-1-ab']);
  });
});
