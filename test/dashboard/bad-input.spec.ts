import { once } from 'node:events';
import { expect, test } from '@jest/globals';
import type { CanActivate } from '@nestjs/common';
import { NestFixture, PLATFORMS } from '../nest/support/nest-fixture.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { dashboard } from './support/dashboard-app.js';
import { PageStream } from './support/page-stream.js';

describeWithRedis('The dashboard survives', () => {
  const fixture = NestFixture.use();
  const channel = (): string => {
    const { db } = fixture.redis.options;
    return `${fixture.prefix}:inbox:@everybody/1${db ? `@db${db}` : ''}`;
  };

  test('malformed reports', async () => {
    const server = await fixture.server({ imports: [dashboard()] });
    const page = await PageStream.open(`${server.url}/locks?stream`);
    fixture.closeLater(() => page.close());
    await page.until('the stream has started', ({ processes }) => processes?.length === 1);
    const empty = {
      id: 'x',
      host: 'web',
      pid: 1,
      version: '6.0.0',
      since: 0,
      events: {},
      waits: [],
      hotKeys: [],
      points: [],
      tasks: [],
    };
    const at = Math.floor(Date.now() / 3_000) * 3_000;
    const reports = [
      { ...empty, tasks: [{}] },
      { ...empty, points: [{ at }] },
      { ...empty, points: [{ at, tallies: { a: {} } }] },
      { ...empty, hotKeys: [5], tasks: [{ runs: [null], skipped: [] }] },
      { ...empty, events: { a: [null] } },
      { ...empty, events: { a: 5 } },
      { ...empty, hotKeys: [{ windows: [null] }] },
      { ...empty, waits: [{ key: 'order:7', shares: 5 }] },
      { ask: 'x', after: 0, keys: [{ toString: 0 }] },
      { ...empty, waits: [{ key: 'order:7', callers: { toString: 0 }, since: 0 }] },
      { ...empty, id: 'huge', host: 'x'.repeat(8_000_000) },
      empty,
    ];
    for (const report of reports) await fixture.redis.publish(channel(), JSON.stringify(report));
    for (const text of ['', 'null', '5', '{', '{"ask":1}']) await fixture.redis.publish(channel(), text);
    await fixture.lockElsewhere('order:7');
    const ids = await page.until('the valid report has arrived', ({ processes }) =>
      processes?.some(({ id }) => id === 'x') ? processes.map(({ id }) => id) : undefined,
    );
    expect(ids).not.toContain('huge');
    await page.until('the stream continues', ({ locks }) => locks?.changed.some(({ key }) => key === 'order:7'));
    expect(fixture.logs.of('warn').filter((line) => line.includes('failed to refresh'))).toEqual([]);
  });

  test.each(PLATFORMS)('a page that disconnects while a guard is running, on %s', async (platform) => {
    const guardCalls = new EventTarget();
    let letIn = (): void => undefined;
    const guard: CanActivate = {
      canActivate: async () => {
        guardCalls.dispatchEvent(new Event('called'));
        return new Promise((resolve) => (letIn = () => resolve(true)));
      },
    };
    const server = await fixture.server({ platform, imports: [dashboard({ guards: [guard] })] });
    const guardCalled = once(guardCalls, 'called');
    const { client } = server.begin('/locks?stream');
    await guardCalled;
    await server.abandon(client);
    letIn();
    const guardCalledAgain = once(guardCalls, 'called');
    const page = PageStream.open(`${server.url}/locks?stream`);
    await guardCalledAgain;
    letIn();
    const stream = await page;
    const listeners = async (): Promise<number> => Number((await fixture.redis.pubsub('NUMSUB', channel()))[1]);
    await waitFor(async () => (await listeners()) === 2, { what: 'the dashboard subscribes to reports' });
    stream.close();
    // The remaining subscriber is the process's own reporter.
    await waitFor(async () => (await listeners()) === 1, { what: 'the dashboard has unsubscribed' });
    expect(await listeners()).toBe(1);
  });

  test.each(['//', '//[', '/locks?file=__proto__', '/locks?file=constructor', '/locks?file=page.js&file=x'])(
    'a request for %s',
    async (path) => {
      const server = await fixture.server({ imports: [dashboard()] });
      expect((await server.get(path)).status).toBeLessThan(500);
      const head = await server.get('/locks?stream', { method: 'HEAD' });
      expect(head.status).toBe(200);
      expect(fixture.logs.of('warn').filter((line) => line.includes('failed'))).toEqual([]);
    },
  );
});
