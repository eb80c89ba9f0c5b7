import { beforeAll, expect, jest, test } from '@jest/globals';
import { CronJob } from 'cron';
import { currentTask, type GuardOptions, type LockClient } from 'nestjs-redis-lock/core';
import { cli } from '../../cli/support/cli.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { importRecipe } from './recipe.js';

interface Recipe {
  releaseCrashed(locks: LockClient, deadMember: string): Promise<string[]>;
}

describeWithRedis("Releasing a crashed node's keys", () => {
  const fixture = LockFixture.use();
  let recipe: Recipe;

  beforeAll(async () => {
    recipe = await importRecipe('docs/dashboard-and-cli.md', 'function releaseCrashed');
  });

  const command = async (...args: string[]) => cli([...args, '--url', fixture.url, '--prefix', fixture.prefix]);

  /** Starts a node, and reads its member from the command line. */
  async function startNode(orders = 1, options: GuardOptions = {}) {
    const node = fixture.process(new URL('crashed-node.mjs', import.meta.url), { orders, options });
    await node.waitForEvent('holding');
    const member = /\S+#\d+/.exec((await command('inspect', 'exports')).stdout)?.[0] ?? '';
    const crash = async (): Promise<unknown> => {
      node.kill('SIGKILL');
      return node.exit();
    };
    return { node, member, crash };
  }

  test('by hand frees its permit, and no other', async () => {
    const { node, member, crash } = await startNode();
    const locks = fixture.client();
    const alive = await locks.semaphore('exports', { permits: 2 }).acquire();
    await crash();
    expect((await command('list')).stdout).toContain(`:${node.pid}`);
    expect(await command('release', 'exports', '--member', member, '--yes')).toMatchObject({ code: 0 });
    expect((await locks.inspect('exports')).holders).toMatchObject([{ token: alive.fencingToken }]);
  });

  test('frees more than a page of keys, once, and spares live holders', async () => {
    const { member, crash } = await startNode(150);
    const locks = fixture.client();
    const alive = [await locks.semaphore('exports', { permits: 2 }).acquire(), await locks.acquire('order:alive')];
    const waiter = locks.acquire('order:0', { wait: '50s' });
    await crash();

    const twice = await Promise.all([1, 2].map(async () => recipe.releaseCrashed(fixture.client(), member)));
    expect(twice.flat()).toHaveLength(152);
    alive.push(await waiter);
    expect(await recipe.releaseCrashed(locks, member)).toEqual([]);
    expect(await locks.tryRun('order:1', async () => 'no cooldown')).toMatchObject({ ran: true });
    for (const lock of alive) expect(await lock.release()).toBe('released');
  });

  test('spares a restarted node with the same host and process ID', async () => {
    const [dead, restarted] = [fixture.client(), fixture.client()];
    await dead.acquire('a');
    await restarted.acquire('b');
    const member = (await dead.inspect('a')).holders[0]?.member ?? '';
    expect(await recipe.releaseCrashed(fixture.client(), member)).toEqual(['a']);
  });

  test('lets an unfinished idempotent call run again, and keeps stored results', async () => {
    const { member, crash } = await startNode();
    await crash();
    const locks = fixture.client();
    await recipe.releaseCrashed(locks, member);
    const charge = jest.fn(async () => 'again');
    await locks.idempotent('charge:done', charge);
    expect(charge).not.toHaveBeenCalled();
    await locks.idempotent('charge:open', charge);
    expect(charge).toHaveBeenCalledTimes(1);
  });

  test.each<GuardOptions>([{}, { attempts: 2 }])('lets a task with %j finish its tick once', async (options) => {
    const { node, member, crash } = await startNode(1, options);
    const soon = new Date(Date.now() + 3_000);
    const cronTime = `${soon.getSeconds()} ${soon.getMinutes()} * * * *`;
    node.writeLine(cronTime);
    const tick = (await node.waitForEvent('running'))['tick'] as number;

    const done: unknown[] = [];
    const locks = fixture.client();
    const onTick = locks.guard('export', async () => void done.push(currentTask().tick), {
      ...options,
      job: () => job,
    });
    const job: CronJob = CronJob.from({ cronTime, onTick, start: true });
    fixture.closeLater(async () => job.stop());
    await crash();

    expect(await recipe.releaseCrashed(locks, member)).toContain('scheduler:export');
    if (!options.attempts) await locks.runTask('export', { tick });
    await waitFor(() => done.length > 0);
    expect(done).toEqual([tick]);
    expect((await command('tasks', 'export')).stdout).toContain('abandoned');
  });
});
