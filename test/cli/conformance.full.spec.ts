import { expect, test } from '@jest/globals';
import type { FeatureResult } from '../../libs/redis-lock/src/cli/conformance/check-feature.js';
import { FEATURES } from '../../libs/redis-lock/src/cli/conformance/features/index.js';
import { findValkeyServer, startRedis, type RedisServer } from '../../testkit/servers/index.ts';
import { startCluster } from '../../testkit/topologies/index.ts';
import { documentedPermissions, makeUser } from '../support/servers/acl.js';
import { ClientFixture } from '../support/fixtures/client-fixture.js';
import { publishedScripts } from '../support/inspecting/published-scripts.js';
import { describeWithRedisServer, describeWithValkey, newRedis } from '../support/servers/redis.js';
import { cli, cliJson } from './support/cli.js';

interface Report {
  readonly ok: boolean;
  readonly protocol: number;
  readonly servers: readonly { readonly about: string }[];
  readonly features: readonly FeatureResult[];
}

const STANDALONE = FEATURES.filter(({ only }) => only !== 'cluster').map(({ name }) => name);
const IN_A_CLUSTER = FEATURES.filter(({ only }) => only !== 'alone').map(({ name }) => name);

/** On a busy machine any reply may be late. A rule that waits for a missing message also waits this long. */
const LONG_TIMEOUT = ['--timeout', '15s'];

/** Runs the command. Returns the supported features, and the first reason for each unsupported one. */
async function reportOf(args: readonly string[], env?: NodeJS.ProcessEnv) {
  const { code, json } = await cliJson<Report>(['conformance', ...args, ...LONG_TIMEOUT], env);
  const supported = json.features.filter((each) => each.supported).map(({ feature }) => feature);
  const lacks = json.features.flatMap(({ feature, supported: has, broken: [first] }) =>
    has === false ? [[feature, first?.why]] : [],
  );
  return {
    code,
    ok: json.ok,
    about: json.servers.map(({ about }) => about),
    supported,
    lacks: Object.fromEntries(lacks) as Record<string, string>,
  };
}

async function keysOf({ url }: RedisServer): Promise<readonly string[]> {
  const redis = newRedis(url);
  const keys = await redis.keys('*');
  redis.disconnect();
  return keys;
}

describeWithRedisServer('The conformance command on Redis', () => {
  const fixture = ClientFixture.of(() => ({}));

  const without = async (...rights: readonly string[]) => asUser('~lock:*', '&lock:*', '+@all', ...rights);

  async function asUser(...rights: readonly string[]) {
    const server = await fixture.ownRedis();
    await makeUser([server], 'locks', rights);
    const report = await reportOf(['--url', server.url, '--user', 'locks'], { REDIS_PASSWORD: 'secret' });
    expect(await keysOf(server)).toEqual([]);
    expect(report.supported).toEqual(STANDALONE.filter((name) => !(name in report.lacks)));
    return report;
  }

  test('passes every feature of a standalone server, uses every script, and leaves no keys', async () => {
    const server = await fixture.ownRedis();
    const redis = newRedis(server.url);
    fixture.closeLater(() => redis.disconnect());
    expect(await reportOf(['--url', server.url])).toMatchObject({
      code: 0,
      ok: true,
      supported: STANDALONE,
      lacks: {},
    });
    expect(await redis.keys('*')).toEqual([]);
    const digests = Object.entries(publishedScripts().scripts);
    const known = (await redis.script('EXISTS', ...digests.map(([, { sha1 }]) => sha1))) as number[];
    expect(digests.flatMap(([name], index) => (known[index] === 1 ? [] : [name]))).toEqual([]);
  });

  test('names the features that fail without PUBLISH', async () => {
    const { code, lacks } = await without('-publish');
    expect(code).toBe(1);
    expect(lacks).toEqual({
      queue: expect.stringMatching(/can a script run PUBLISH/),
      messages: 'no message arrives',
      'Redlock hints': 'no message arrives',
    });
  });

  test('names the features that fail without SUBSCRIBE', async () => {
    const { lacks } = await without('-subscribe');
    expect(Object.keys(lacks)).toEqual(['messages', 'listener count', 'Redlock hints']);
    expect(lacks['messages']).toMatch(/lacks a permission.*NOPERM .*subscribe/);
  });

  test('needs only the permissions of the documented user, except for listing', async () => {
    const { lacks } = await asUser(...documentedPermissions('lock'));
    expect(lacks).toEqual({ listing: expect.stringMatching(/'scan'/) });
  });

  test('says that nothing works without scripts', async () => {
    const { lacks } = await without('-eval', '-evalsha');
    expect(Object.keys(lacks)).toEqual(STANDALONE);
  });

  test('says that a replica grants no locks, and prints no other error', async () => {
    const master = await fixture.ownRedis();
    const replica = await fixture.ownRedis('--replicaof', '127.0.0.1', String(master.port));
    const { stdout, stderr } = await cli(['conformance', '--url', replica.url, ...LONG_TIMEOUT]);
    expect(stdout).toContain('this Redis is a replica; connect to the master');
    expect(stderr).toBe('');
  });

  test('reports renamed commands as unknown, not as forbidden', async () => {
    const server = await fixture.ownRedis('--rename-command', 'WAIT', '', '--rename-command', 'SCAN', '');
    const { code, lacks } = await reportOf(['--url', server.url]);
    expect(lacks).toEqual({
      listing: expect.stringMatching(/unknown command/),
      replicas: expect.stringMatching(/unknown command/),
    });
    expect(code).toBe(1);
  });

  test('prints a readable report without --json', async () => {
    const server = await fixture.ownRedis('--rename-command', 'WAIT', '');
    const { code, stdout } = await cli(['conformance', '--url', server.url, ...LONG_TIMEOUT]);
    expect(stdout).toMatch(/^Protocol 1 on redis \d+\.\d+\.\d+ at 127\.0\.0\.1:\d+\nPASS locks {13}\d+ rules\n/);
    expect(stdout).toMatch(
      /\nFAIL replicas {10}1 of 1 rule broken, such as "WAIT counts .*": .*unknown command.*\n +→ The option "replicas" fails\.\n/,
    );
    expect(stdout).toMatch(/\nSKIP Cluster {11}Only for a Cluster\n\n13 of 14 features are supported\n$/);
    expect(code).toBe(1);
  });

  test('checks the whole Cluster when given one of its nodes', async () => {
    const cluster = await startCluster();
    fixture.closeLater(async () => cluster.stop());
    const [node] = cluster.nodes;
    expect(await reportOf(['--url', node?.url ?? ''])).toMatchObject({ code: 0, supported: IN_A_CLUSTER, lacks: {} });
    expect((await Promise.all(cluster.nodes.map(keysOf))).flat()).toEqual([]);
  });

  test('exits with 2 if the server is unreachable', async () => {
    const { code, stdout, stderr } = await cli(['conformance', '--url', 'redis://127.0.0.1:1']);
    expect(stderr).toMatch(/^error: Redis is unreachable \(connect ECONNREFUSED 127\.0\.0\.1:1\)/);
    expect([code, stdout]).toEqual([2, '']);
  });
});

describeWithValkey('The conformance command on Valkey', () => {
  test('passes the same features as on Redis', async () => {
    await using server = await startRedis({ program: findValkeyServer() });
    const { about, ...report } = await reportOf(['--url', server.url]);
    expect(report).toEqual({ code: 0, ok: true, supported: STANDALONE, lacks: {} });
    expect(about).toEqual([expect.stringMatching(/valkey \d/)]);
  });
});
