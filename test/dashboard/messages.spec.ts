import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { toWaits } from '../../libs/redis-lock/src/dashboard/reporting/callers.js';
import { parseMessage } from '../../libs/redis-lock/src/dashboard/reporting/parse-message.js';
import { Reporter } from '../../libs/redis-lock/src/dashboard/reporting/reporter.js';
import { sleep, time } from '../../libs/redis-lock/src/shared/time.js';
import { MemoryFixture, times } from '../support/fixtures/memory-fixture.js';
import { TextPage } from './support/text-page.js';

const JUNK: unknown[] = [undefined, null, 'x', true, -1, 1e308, [], [null], {}, { toString: 0 }];

/** Copies of a message, each with one of its fields replaced. */
function* withJunk(message: object): Generator<object> {
  for (const [name, value] of Object.entries(message) as [string, unknown][]) {
    const deeper = typeof value === 'object' && value !== null ? withJunk(value) : [];
    for (const junk of [...JUNK, ...deeper]) yield Object.assign(structuredClone(message), { [name]: junk });
  }
}

describe('Messages between processes', () => {
  const fixture = MemoryFixture.use();
  afterEach(() => TextPage.restoreGlobals());

  test('are valid however many different numbers of permits the callers want', () => {
    const report = new Reporter(fixture.client({ store: fixture.store }).client as never).report(0, []);
    const callers = times(2_000).map((_, permits) => ({ key: 'bytes', template: 'bytes', waitedMs: 1, permits }));
    expect(parseMessage(JSON.stringify({ ...report, waits: toWaits(callers, []) }))).toHaveProperty('report');
  });

  test('never harm a process or its page, whichever field has junk', async () => {
    jest.spyOn(time, 'pause').mockImplementation(sleep as never);
    const { peers } = fixture.store;
    const [listen, say] = [jest.spyOn(peers, 'listen'), jest.spyOn(peers, 'say')];
    const process = () => fixture.client({ store: fixture.store, slowWait: Infinity }).client;
    const [client, operator] = [process(), process()];
    const page = new TextPage(client, new Reporter(client as never));
    page.open('catalog');
    const tick = client.guard('report', () => Promise.reject(new Error('No paper')), { every: 1_000 });
    await Promise.allSettled([tick(), fixture.pass(2_000)]);
    await Promise.allSettled([operator.runTask('report'), fixture.pass(5_000)]);
    await operator.pauseTask('report');
    await client.run('cooling', () => undefined, { minHold: '1m' });
    await operator.forceRelease('cooling');
    fixture.queue(client, 'catalog', [
      { mode: 'read' },
      ...times(2, { mode: 'write' }),
      { mode: 'write', fair: true },
      { mode: 'write', wait: 5 },
      { mode: 'write', signal: AbortSignal.abort() },
    ]);
    await fixture.pass(2_000);

    const kindOf = (text: string): string =>
      (JSON.parse(text) as { type?: string }).type ?? Object.keys(parseMessage(text)).join();
    const real = new Map(say.mock.calls.map(([channel, text]) => [kindOf(text), { channel, text }]));
    expect([...real.keys()].sort()).toEqual([
      'changed',
      'ended',
      'find',
      'offer',
      'reopened',
      'report',
      'request',
      'run',
      'started',
    ]);
    for (const [kind, { channel, text }] of real) {
      const listeners = listen.mock.calls.filter(([channels]) => channels.includes(channel));
      const message = JSON.parse(text) as object;
      for (const copy of withJunk(kind === 'report' ? { ...message, id: 'other-1-a' } : message)) {
        for (const [, listener] of listeners) listener.heard(JSON.stringify(copy));
        if (Object.keys(parseMessage(JSON.stringify(copy))).length === 0) continue;
        await fixture.pass(1_000);
        expect(page.buttons.map(({ label }) => label)).toEqual(['Release…', 'Remove…', 'Remove…']);
      }
    }
    page.close();
    expect(fixture.warnings.filter((line) => line.includes('DASHBOARD_FAILED'))).toEqual([]);
  });
});
