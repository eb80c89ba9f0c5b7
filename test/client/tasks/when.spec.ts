import { describe, expect, test } from '@jest/globals';
import { advanceUntilSettled } from '../../support/time/no-time.js';
import { CronNodes, HOUR, MINUTE, TICK } from './cron-nodes.js';

const nodes = new CronNodes();
const never = (): boolean => false;
const MISSED = [{ kind: 'missed', tick: TICK, count: 1 }];

describe.each([{}, { attempts: 2 }, { catchUp: '10m' } as const])('the option when, with %j', (options) => {
  test('leaves a tick to the other node, with an event and no warning', async () => {
    const [sites, skipped]: [string[], object[]] = [[], []];
    const { locks } = nodes.start({ ...options, when: never, work: () => sites.push('standby') });
    locks.events.on('skipped', (event) => void skipped.push(event));
    nodes.start({ ...options, when: () => true, work: () => sites.push('active') });
    await nodes.until(15 * MINUTE);
    expect([sites, nodes.problems, nodes.warnings]).toEqual([['active'], [], []]);
    expect(skipped).toMatchObject([{ code: 'LOCK_BUSY', standby: true }]);
  });

  test('reports the tick as missed if it is false on every node, and runs the next one once it is true', async () => {
    let isActive = false;
    nodes.start({ ...options, when: never });
    const { locks } = nodes.start({ ...options, when: () => isActive });
    await nodes.until(15 * MINUTE);
    expect(nodes.problems).toMatchObject(MISSED);
    expect(await locks.listTasks()).toMatchObject([{ health: { state: 'missed' } }]);
    isActive = true;
    await nodes.until(HOUR + MINUTE);
    expect(nodes.runs).toEqual([[TICK + HOUR, 1]]);
  });

  test('reports the ticks of a frequent task too, each once, while it is false on every node', async () => {
    for (let node = 0; node < 2; node++) nodes.start({ ...options, cronTime: '*/20 * * * * *', when: never });
    await nodes.until(30 * MINUTE);
    const ticks = nodes.problems.map(({ tick = 0 }) => tick);
    expect(ticks).toEqual([...new Set(ticks)].toSorted((one, other) => one - other));
    expect(ticks.at(-1)).toBeGreaterThan(Date.now() - 13 * MINUTE);
    expect(nodes.problems.every(({ kind }) => kind === 'missed')).toBe(true);
  });

  test.each([
    ['throws', (): boolean => JSON.parse('') as boolean, 'failed'],
    ['is async', (async () => true) as never, 'synchronously'],
  ])('fails the call and reports the tick if it %s', async (_, when, message) => {
    const { guarded } = nodes.start({ ...options, when });
    await nodes.until(15 * MINUTE);
    await expect(guarded()).rejects.toMatchObject({ code: 'LOCK_ARGUMENT', message: expect.stringContaining(message) });
    expect([nodes.runs, nodes.problems]).toMatchObject([[], MISSED]);
  });
});

describe('a node whose when is false', () => {
  test('catches up once it is true', async () => {
    let isActive = false;
    nodes.start({ catchUp: '30m', when: () => isActive });
    await nodes.until(20 * MINUTE);
    expect(nodes.runs).toEqual([]);
    isActive = true;
    await nodes.until(20 * MINUTE + 10_000);
    expect([nodes.runs, nodes.problems]).toEqual([[[TICK, 1]], []]);
  });

  test('keeps a retry waiting, without using an attempt', async () => {
    let isActive = true;
    const work = (): void => {
      if (nodes.runs.length > 1) return;
      isActive = false;
      throw new Error('The site is down');
    };
    nodes.start({ attempts: 2, when: () => isActive, work });
    await nodes.until(10 * MINUTE);
    expect(nodes.runs).toEqual([[TICK, 1]]);
    isActive = true;
    await nodes.until(10 * MINUTE + 10_000);
    expect([nodes.runs.at(-1), nodes.problems]).toEqual([[TICK, 2], []]);
  });

  test('reports no tick that a node whose clock is up to a minute behind could still run', async () => {
    nodes.start({ cronTime: '*/10 * * * * *', attempts: 2, when: never });
    await nodes.until(2 * MINUTE + 5_000);
    const cursor = Number((await nodes.record())['tick']);
    expect(cursor).toBeGreaterThan(TICK);
    expect(cursor).toBeLessThan(Date.now() - MINUTE);
  });

  test('rejects a direct call', async () => {
    const { guarded } = nodes.start({ when: never });
    await expect(guarded()).rejects.toMatchObject({ code: 'LOCK_BUSY', details: expect.stringContaining('"when"') });
  });

  test('passes runTask to a node where it is true, and throws if there is none', async () => {
    const sites: string[] = [];
    const { locks } = nodes.start({ when: never, work: () => sites.push('standby') });
    await expect(advanceUntilSettled(locks.runTask('export'))).rejects.toThrow('"when"');
    nodes.start({ work: () => sites.push('active') });
    expect([await advanceUntilSettled(locks.runTask('export')), sites]).toMatchObject([{ ran: true }, ['active']]);
  });

  test("passes a listener's redo on, which waits for the report's lock", async () => {
    const [sites, redos]: [string[], Promise<unknown>[]] = [[], []];
    const { locks } = nodes.start({ when: never, work: () => sites.push('standby') });
    locks.events.on('missed', ({ tick }) => void redos.push(locks.runTask('export', { tick })));
    await nodes.until(1_000);
    // It has no job, so only the first node reports.
    const active = nodes.client().guard('export', () => sites.push('active'));
    await nodes.until(2 * MINUTE);
    expect([await Promise.all(redos), sites, active]).toMatchObject([[{ ran: true }], ['active'], active]);
  });

  test('refuses runTask on a store that cannot pass it on', async () => {
    Object.assign(nodes.store, { answers: undefined });
    await expect(nodes.start({ when: never }).locks.runTask('export')).rejects.toThrow('"when" is false here');
  });
});
