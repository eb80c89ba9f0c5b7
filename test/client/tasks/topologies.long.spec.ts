import { expect, test } from '@jest/globals';
import { CronTime } from 'cron';
import { currentTask, type LockClientOptions } from 'nestjs-redis-lock/core';
import { PROFILES, Service, type Profile } from '../../../testkit/network/service-profiles.ts';
import { startCluster, startSentinelGroup } from '../../../testkit/topologies/index.ts';
import { ClientFixture } from '../../support/fixtures/client-fixture.js';
import { describeWithRedisServer, newRedis, LONG_COMMAND_TIMEOUT } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { changeSchedules, COOLDOWN_WAS_CUT } from '../../support/workloads/change-schedules.js';
import { dailyTask } from '../../support/workloads/daily-task.js';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

describeWithRedisServer('A task is retried by another node, listed and paused', () => {
  const fixture = ClientFixture.of(() => ({ commandTimeout: LONG_COMMAND_TIMEOUT }));

  async function attemptsOnSecondNode(connection: LockClientOptions['connection']): Promise<number[]> {
    const job = { cronTime: new CronTime(new Date()) };
    const [one, other] = [fixture.client({ connection }), fixture.client({ connection })];
    const failing = one.guard('export', async () => Promise.reject(new Error('broke')), { attempts: 2 });
    await expect(failing.call(job)).rejects.toThrow('broke');
    await one.close();
    const attempts: number[] = [];
    const guarded = other.guard('export', () => attempts.push(currentTask().attempt), { attempts: 2, job: () => job });
    await waitFor(async () =>
      (await coreOf(other).deps.store.answers?.read('scheduler:export'))?.includes('lastSuccess'),
    );
    expect(await guarded.call(job)).toBeUndefined();
    const operator = fixture.client({ connection });
    expect(await operator.pauseTask('export')).toMatchObject({ pause: { until: undefined } });
    expect(await operator.listTasks()).toMatchObject([{ name: 'export', lastFailure: { error: 'Error: broke' } }]);
    expect(await changeSchedules(() => fixture.client({ connection }))).toEqual(COOLDOWN_WAS_CUT);
    return attempts;
  }

  test('on one Redis, where the record expires and continues a history that was stored without one', async () => {
    const { url } = await fixture.ownRedis();
    const redis = newRedis(url);
    fixture.closeLater(() => redis.disconnect());
    const earlier = { at: 1, failed: true, host: 'old', pid: 1, ms: 5 };
    await redis.set(`${fixture.redisKey('scheduler:export:runs')}:trace`, JSON.stringify([earlier]), 'EX', 600);
    expect(await attemptsOnSecondNode(url)).toEqual([2]);
    const name = `${fixture.redisKey('scheduler:export')}:answer`;
    expect(JSON.parse((await redis.get(name))!).runs).toMatchObject([{ attempt: 2 }, { attempt: 1 }, earlier]);
    expect((await redis.ttl(name)) / 86_400).toBeCloseTo(35, 1);
  });

  test('only within its own database, and the channel of database 0 has no suffix', async () => {
    const { url } = await fixture.ownRedis();
    const redis = newRedis(url);
    fixture.closeLater(() => redis.disconnect());
    const tasks = [0, 1].map((db) => dailyTask(fixture, fixture.client({ connection: `${url}/${db}` }), 'export'));
    const channels = async (): Promise<string[]> => (await redis.pubsub('CHANNELS', '*tasks*')).map(String).sort();
    await waitFor(async () => (await channels()).length === 2);
    expect(await channels()).toEqual(['', '@db1'].map((suffix) => `${fixture.prefix}:inbox:@tasks${suffix}`));
    const own = newRedis(`${url}/1`);
    fixture.closeLater(() => own.disconnect());
    const operator = fixture.client({ connection: own });
    await waitFor(async () => (await operator.listTasks()).length === 1);
    for (let count = 0; count < 5; count++) await operator.runTask('export');
    expect(tasks.map(({ ticks }) => ticks.length)).toEqual([0, 5]);
  });

  test('with Sentinel', async () => {
    const group = await startSentinelGroup();
    fixture.closeLater(async () => group.stop());
    expect(await attemptsOnSecondNode(group.connection)).toEqual([2]);
  });

  test('in a Cluster', async () => {
    const { nodes, seeds } = await startCluster({ replicasPerMaster: 0 });
    for (const node of nodes) fixture.closeLater(async () => node.stop());
    expect(await attemptsOnSecondNode({ cluster: seeds })).toEqual([2]);
  });

  test.each(Object.entries<Profile>(PROFILES))('under the rules of %s', async (_, profile) => {
    const service = await Service.before((await fixture.ownRedis()).port, profile);
    fixture.closeLater(() => service.network.close());
    expect(await attemptsOnSecondNode(service.connection)).toEqual([2]);
  });
});
