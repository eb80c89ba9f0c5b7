import { expect, test } from '@jest/globals';
import { clockOffsetEnv, forgetSharedClock } from '../../../testkit/servers/clock-offset.ts';
import type { ChildProcess, ChildEvent } from '../../support/processes/child-process.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithFaketime } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

const NODE = new URL('./recovering-node.mjs', import.meta.url);
const HOUR = 3_600_000;
const TTL = 4_000;

const saidBy = (nodes: ChildProcess[], name: string): ChildEvent[] =>
  nodes.flatMap(({ events }) => events.filter(({ event }) => event === name));

async function untilAllSay(nodes: ChildProcess[], event: string): Promise<void> {
  await Promise.all(nodes.map(async (node) => node.waitForEvent(event)));
}

async function stop(nodes: ChildProcess[]): Promise<void> {
  for (const node of nodes) node.kill('SIGTERM');
  await Promise.all(nodes.map(async (node) => node.exit()));
}

describeWithFaketime('A task with catchUp and attempts, in three processes', () => {
  const fixture = LockFixture.use();

  async function start(config: object, env?: NodeJS.ProcessEnv): Promise<ChildProcess[]> {
    const nodes = [1, 2, 3].map(() => fixture.process(NODE, { ttl: TTL, ...config }, env));
    for (const { pid } of nodes) fixture.closeLater(() => forgetSharedClock(pid));
    await untilAllSay(nodes, 'started');
    return nodes;
  }

  test('runs once after the restart if all were stopped across its tick', async () => {
    const tick = (Math.floor(Date.now() / HOUR) + 2) * HOUR;
    const schedule = `0 ${new Date(tick).getUTCHours()} * * *`;
    const before = await start({ schedule });
    await untilAllSay(before, 'has a record');
    await stop(before);

    const after = await start({ schedule }, clockOffsetEnv('+3h'));
    await untilAllSay(after, 'knows of a success');
    await stop(after);
    expect(saidBy(before, 'began')).toEqual([]);
    expect(saidBy(after, 'began')).toMatchObject([{ tick, attempt: 1 }]);
    expect(saidBy(after, 'missed')).toEqual([]);
  }, 180_000);

  test('is finished by another node within ttl + 10 s after a SIGKILL in mid-run', async () => {
    const nodes = await start({ schedule: '* * * * * *', hangs: true });
    const victim = await waitFor(() => nodes.find((node) => saidBy([node], 'began').length > 0));
    const { tick, token } = await victim.waitForEvent('began');
    victim.kill('SIGKILL');
    const killedAt = Date.now();

    const others = nodes.filter((node) => node !== victim);
    await untilAllSay(others, 'knows of a success');
    const retries = saidBy(others, 'began').filter((run) => run['tick'] === tick);
    expect(retries).toMatchObject([{ attempt: 2 }]);
    expect(retries[0]?.['token']).toBeGreaterThan(Number(token));
    expect(Number(retries[0]?.['at']) - killedAt).toBeLessThan(TTL + 10_000);
    expect(saidBy(others, 'abandoned')).toMatchObject([{ tick }]);
    expect(saidBy(others, 'exhausted')).toEqual([]);
  }, 180_000);
});
