import { expect, test } from '@jest/globals';
import { Network } from '../../testkit/network/network.ts';
import { findFaketime, startRedis, type RedisServer } from '../../testkit/servers/index.ts';
import { REDIS_6_0, Service } from '../../testkit/network/service-profiles.ts';
import { documentedPermissions, makeUser } from '../support/servers/acl.js';
import { ClientFixture } from '../support/fixtures/client-fixture.js';
import { describeWithFaketime, describeWithRedisServer, newRedis } from '../support/servers/redis.js';
import { cli, runDoctor, withoutLatencyWarnings } from './support/cli.js';

const PERSISTENT = ['--appendonly', 'yes'];

/** Each server would pass every check without the arguments that its test adds. */
describeWithRedisServer('The doctor reports', () => {
  const fixture = ClientFixture.of(() => ({}));

  async function findingsOf(args: readonly string[], flags: readonly string[] = []): Promise<readonly string[]> {
    const server = await fixture.ownRedis(...PERSISTENT, ...args);
    return withoutLatencyWarnings((await runDoctor(['--url', server.url, ...flags])).findings);
  }

  async function proxied(): Promise<Network> {
    const proxy = await Network.to((await fixture.ownRedis(...PERSISTENT)).port);
    fixture.closeLater(() => proxy.close());
    return proxy;
  }

  async function asUser(rights: readonly string[], flags: readonly string[] = []) {
    const server = await fixture.ownRedis(...PERSISTENT);
    await makeUser([server], 'locks', rights);
    const args = ['--url', server.url, '--user', 'locks', ...flags];
    const { code, findings } = await runDoctor(args, { REDIS_PASSWORD: 'secret' });
    return { code, findings: withoutLatencyWarnings(findings) };
  }

  test('the default user for a URL that has only a password', async () => {
    const server = await fixture.ownRedis(...PERSISTENT);
    const admin = newRedis(server.url);
    fixture.closeLater(() => admin.disconnect());
    await admin.config('SET', 'requirepass', 'secret');
    const { all } = await runDoctor(['--url', server.url.replace('//', '//:secret@')]);
    expect(all).toContainEqual(expect.stringMatching(/^PASS permissions: User default may run all/));
  });

  test('how to keep a permission without a config file', async () => {
    const server = await fixture.ownRedis(...PERSISTENT);
    const admin = newRedis(server.url);
    fixture.closeLater(() => admin.disconnect());
    await admin.call('ACL', 'SETUSER', 'default', '-zadd');
    expect((await cli(['doctor', '--url', server.url])).stdout).toContain('Without a config file, add --user');
  });

  test('a policy that evicts locks', async () => {
    const findings = await findingsOf(['--maxmemory', '100mb', '--maxmemory-policy', 'allkeys-lru']);
    expect(findings).toEqual([
      'FAIL eviction: maxmemory-policy allkeys-lru: when memory is full, locks are evicted and idempotent calls are refused',
    ]);
  });

  test('that the memory is full', async () => {
    const findings = await findingsOf(['--maxmemory', '1mb']);
    expect(findings).toEqual([expect.stringMatching(/^FAIL scripts: \d+ of \d+ fail, .*: Redis is out of memory/)]);
  });

  test('that a restart loses all locks', async () => {
    expect(await findingsOf(['--appendonly', 'no'])).toEqual([
      'WARN persistence: Persistence is off: a restart loses all locks while their holders are still running',
    ]);
  });

  test('how to turn on persistence without losing data', async () => {
    const server = await fixture.ownRedis('--appendonly', 'no');
    const { stdout } = await cli(['doctor', '--url', server.url]);
    expect(stdout).toMatch(
      /→ On every server, replicas too, run CONFIG SET appendonly yes.*aof_rewrite_in_progress:0 and aof_base_size above 0. Only then run CONFIG REWRITE/,
    );
  });

  test('that a restart loses the latest locks', async () => {
    expect(await findingsOf(['--appendonly', 'no', '--save', '60 1'])).toEqual([
      'WARN persistence: Snapshots only: a restart loses the locks acquired since the last one',
    ]);
  });

  test('required replicas that are not connected', async () => {
    expect(await findingsOf(['--min-replicas-to-write', '2'])).toEqual([
      expect.stringMatching(/^FAIL scripts: .*too few replicas are connected/),
      'FAIL min-replicas: min-replicas-to-write 2, but 0 connected: every lock is refused',
    ]);
  });

  test('a command that was renamed', async () => {
    expect(await findingsOf(['--rename-command', 'ZPOPMIN', 'hidden'])).toEqual([
      'FAIL renamed commands: Unknown to this server: zpopmin',
      expect.stringMatching(/^FAIL scripts: .*this Redis lacks a command that locks need/),
    ]);
  });

  test("a renamed command that locks don't require, and the effect of its absence", async () => {
    const findings = await findingsOf(['--rename-command', 'PUBSUB', 'hidden']);
    expect(findings).toContainEqual(
      'WARN renamed commands: Unknown to this server: pubsub|numsub. As a result, a process that dies while ' +
        'waiting delays the next waiter by 3 s, and a forced release cannot report which holders were notified',
    );
  });

  test('a user that lacks a permission', async () => {
    const { code, findings } = await asUser([...documentedPermissions('lock'), '+config|get', '+scan', '-zrem']);
    expect(findings).toEqual([
      'FAIL permissions: User locks may not run zrem',
      expect.stringMatching(/^FAIL scripts: .*lacks a permission/),
    ]);
    expect(code).toBe(1);
  });

  test('a user whose permissions are for another prefix', async () => {
    const { findings } = await asUser([...documentedPermissions('lock'), '+config|get'], ['--prefix', 'orders']);
    expect(findings).toContainEqual('FAIL permissions: User locks may not use the keys orders:*');
    expect(findings).toContainEqual(expect.stringMatching(/^WARN messages: Waiters cannot be notified/));
  });

  test('no problem with the documented user, and skips the checks that this user may not run', async () => {
    const { code, findings } = await asUser(documentedPermissions('lock'));
    expect(findings.filter((line) => !line.startsWith('SKIP'))).toEqual([]);
    expect(findings).toContainEqual(expect.stringMatching(/^SKIP persistence: Not reported by Redis: NOPERM/));
    expect(code).toBe(0);
  });

  test('a wrong password without printing it', async () => {
    const server = await fixture.ownRedis('--requirepass', 'right');
    const { code, all } = await runDoctor(['--url', `redis://:hunter2@127.0.0.1:${server.port}`]);
    expect(all).toEqual([expect.stringMatching(/^FAIL connection: Redis rejected the password/)]);
    expect(all.join()).not.toContain('hunter2');
    expect(code).toBe(1);
  });

  test('a replica in place of the master', async () => {
    const master = await fixture.ownRedis(...PERSISTENT);
    const findings = await findingsOf(['--replicaof', `127.0.0.1 ${master.port}`]);
    const skipped = ['permissions', 'renamed commands', 'scripts', 'min-replicas'];
    expect(findings).toEqual([
      'FAIL role: This is a replica, which cannot grant locks',
      ...skipped.map((check) => `SKIP ${check}: Cannot be checked on a replica`),
    ]);
  });

  test('a Cluster node in place of a standalone server', async () => {
    const findings = await findingsOf(['--cluster-enabled', 'yes']);
    expect(findings).toContainEqual('FAIL role: This is a Cluster node');
  });

  test('a server that hangs', async () => {
    const server: RedisServer = await fixture.ownRedis();
    server.pause();
    fixture.closeLater(() => server.resume());
    const { code, findings } = await runDoctor(['--url', server.url, '--timeout', '200ms']);
    expect(findings).toEqual([
      expect.stringMatching(/^FAIL connection: .*it accepts the connection but does not respond/),
    ]);
    expect(code).toBe(1);
  });

  test('a network that is too slow for the default timeouts', async () => {
    const proxy = await proxied();
    proxy.delay('answers', () => 150);
    const { findings } = await runDoctor(['--url', proxy.url]);
    expect(findings).toEqual([
      expect.stringMatching(/^WARN round trip: p50 1\d\d\.\d ms, p99 .*: slower than the defaults allow for$/),
    ]);
  });

  test('a version that is too old', async () => {
    const { network } = await Service.before((await fixture.ownRedis(...PERSISTENT)).port, REDIS_6_0);
    fixture.closeLater(() => network.close());
    const { findings } = await runDoctor(['--url', network.url]);
    expect(findings).toContain('FAIL version: Redis 6.0.16 is too old: 6.2 or later is needed');
  });

  test.each([
    ['slave0:ip=10.0.0.1,port=7000,state=online,offset=9,lag=0\r\n', 'PASS replicas: 1 replica, in sync'],
    [
      'slave0:ip=10.0.0.1,port=7000,state=wait_bgsave,offset=0,lag=0,type=rdb-channel\r\n' +
        'slave1:ip=10.0.0.1,port=7000,state=bg_transfer,offset=0,lag=0,type=main-channel\r\n',
      'WARN replicas: A failover to 10.0.0.1:7000 (not in sync) would lose locks',
    ],
    ['', 'SKIP replicas: Not reported by Redis: INFO does not report the replicas'],
  ])('no replica for other connections that INFO counts (%#)', async (lines, finding) => {
    const info = `redis_version:8.8.0\r\nrole:master\r\nconnected_slaves:2\r\n${lines}`;
    const { network } = await Service.before((await fixture.ownRedis(...PERSISTENT)).port, { info });
    fixture.closeLater(() => network.close());
    expect((await runDoctor(['--url', network.url])).all).toContain(finding);
  });

  test.each([
    ['+wait', 'PASS replicas: 2 replicas, in sync: locks wait for one replica by default'],
    [
      '-wait',
      'WARN replicas: 2 replicas, in sync, but WAIT is refused: locks wait for no replica, so a failover can lose locks',
    ],
  ])('whether locks wait for one of two replicas, for a user with %s', async (right, finding) => {
    const lines = [0, 1].map((n) => `slave${n}:ip=10.0.0.${n},port=7000,state=online,offset=9,lag=0\r\n`);
    const info = `redis_version:8.8.0\r\nrole:master\r\n${lines.join('')}`;
    const server = await fixture.ownRedis(
      ...PERSISTENT,
      '--user',
      ...`default on nopass ~* &* +@all ${right}`.split(' '),
    );
    const { network } = await Service.before(server.port, { info });
    fixture.closeLater(() => network.close());
    expect((await runDoctor(['--url', network.url])).all).toContain(finding);
  });

  test('its findings without leaving keys behind', async () => {
    const server = await fixture.ownRedis(...PERSISTENT);
    await runDoctor(['--url', server.url]);
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    expect(await redis.keys('*')).toEqual([]);
  });
});

describeWithFaketime('The doctor reports', () => {
  test('a clock that is wrong', async () => {
    expect(findFaketime()).toBeDefined();
    await using server = await startRedis({ args: PERSISTENT, clockOffset: '-90s' });
    const { findings } = await runDoctor(['--url', server.url]);
    expect(withoutLatencyWarnings(findings)).toEqual([
      expect.stringMatching(/^WARN clock: The server clock is 1m \d+s behind the local clock$/),
    ]);
    expect((await cli(['doctor', '--url', server.url])).stdout).toContain("Stop your app before Redis's clock jumps");
  });
});
