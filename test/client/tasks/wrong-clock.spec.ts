import { describe, expect, jest, test } from '@jest/globals';
import { advanceUntilSettled } from '../../support/time/no-time.js';
import { CronNodes, HOUR, MINUTE, TICK } from './cron-nodes.js';

describe('After a fast clock is corrected, a task', () => {
  const nodes = new CronNodes();
  const health = async () => (await advanceUntilSettled(nodes.client().listTasks()))[0]?.health.state;
  const ticks = () => nodes.runs.map(([tick = 0]) => (tick - TICK) / MINUTE);
  const cronTime = '* * * * *';

  /** Runs one tick that early. The clock is then set to half a minute before TICK. */
  async function runEarly(aheadMs: number, options: Parameters<CronNodes['start']>[0]): Promise<void> {
    jest.setSystemTime(TICK + aheadMs - MINUTE / 2);
    const node = nodes.start(options);
    await nodes.until(aheadMs + MINUTE / 2);
    await node.stop();
    await nodes.until(aheadMs + 2 * MINUTE);
    jest.setSystemTime(TICK - MINUTE / 2);
  }

  describe.each([{ attempts: 3 }, { catchUp: '1h' } as const])('with %j', (recovery) => {
    const options = { cronTime, ...recovery };

    test('is overdue and warns once while it skips, and runs no tick twice', async () => {
      await runEarly(10 * MINUTE, options);
      nodes.start(options);
      await nodes.until(3.5 * MINUTE);
      expect(await health()).toBe('overdue');
      await nodes.until(12.5 * MINUTE);
      expect([ticks(), await health()]).toEqual([[10, 11, 12], 'ok']);
      expect(nodes.warnings).toEqual([expect.stringMatching(/^\[TASK_SKIPPED\].*T02:10:00.*tasks remove/)]);
    });

    test('runs again once it is removed', async () => {
      await runEarly(50 * MINUTE, options);
      nodes.start(options);
      await nodes.until(0.5 * MINUTE);
      expect(await advanceUntilSettled(nodes.client().removeTask('export'))).toBe(true);
      await nodes.until(2.5 * MINUTE);
      expect([ticks(), await health()]).toEqual(['catchUp' in recovery ? [50, 0, 1, 2] : [50, 1, 2], 'ok']);
    });
  });

  test.each([
    [50 * MINUTE, {}],
    [8 * HOUR, {}],
    [8 * HOUR, { attempts: 3 }],
  ])('goes on, and is overdue once its nodes are down: %d ms ahead, with %j', async (aheadMs, recovery) => {
    await runEarly(aheadMs, { cronTime, ...recovery });
    const node = nodes.start({ cronTime, ...recovery });
    expect(await health()).toBe('ok');
    await nodes.until(1.5 * MINUTE);
    expect([ticks().slice(1), await health(), nodes.warnings]).toEqual([[0, 1], 'ok', []]);
    await node.stop();
    await nodes.until(2.5 * MINUTE);
    expect(await health()).toBe('overdue');
  });

  test('catches up on a node that stayed up, and is overdue once that node is down', async () => {
    jest.setSystemTime(TICK + 8 * HOUR + MINUTE);
    const node = nodes.start({ catchUp: '30m' });
    await nodes.until(8 * HOUR + 2 * MINUTE);
    jest.setSystemTime(TICK - 20 * MINUTE);
    await nodes.until(HOUR + 5 * MINUTE);
    await node.stop();
    await nodes.until(4 * HOUR);
    expect([ticks(), await health()]).toEqual([[0, 60], 'overdue']);
  });

  test('is healthy if only its next tick has run early', async () => {
    await runEarly(HOUR, { catchUp: '1h' });
    await nodes.until(30 * MINUTE);
    nodes.start({ catchUp: '1h' });
    expect(await health()).toBe('ok');
  });
});
