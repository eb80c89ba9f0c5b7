import { expect, test } from '@jest/globals';
import type { LockTimeoutError } from 'nestjs-redis-lock';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import { ReportController, startReports } from './report-app.js';

describeWithRedis('A locked handler', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    const start = async () => startReports(fixture, platform);

    test(`releases its lock before the client receives a plain response on ${platform}`, async () => {
      const { server, reports } = await start();
      reports.leave.resolve();
      for (let round = 0; round < 20; round++) {
        expect((await server.post('/plain/7')).status).toBe(201);
        expect(await fixture.isLocked('report:7')).toBe(false);
        expect((await server.get('/passthrough/7')).json).toEqual({ plain: true, destroyed: false });
        expect(await fixture.isLocked('report:7')).toBe(false);
      }
    });

    test.each(['file', 'res', 'next', 'generator', 'readable', 'web', 'foreign'])(
      `holds its lock until a streamed response has ended: %s on ${platform}`,
      async (route) => {
        const { server, reports, released } = await start();
        reports.stream.write('first ');
        const stream = await server.open(`/${route}/7`);
        await stream.untilText('first ');
        expect(await fixture.lockedKeys()).toEqual(['report:7']);
        expect((await server.get('/passthrough/7')).status).toBe(429);
        reports.stream.end('last');
        expect(await stream.rest()).toBe('first last');
        await fixture.expectNothingLocked();
        await waitFor(() => released.length > 0);
        expect(released).toHaveLength(1);
      },
    );

    test(`holds its lock for @Res() if a class decorator returns a proxy on ${platform}`, async () => {
      const proxy = new Proxy(ReportController, {});
      for (const key of Reflect.getMetadataKeys(ReportController))
        Reflect.defineMetadata(key, Reflect.getMetadata(key, ReportController), proxy);
      const { server, reports } = await startReports(fixture, platform, proxy);
      reports.stream.write('first ');
      const stream = await server.open('/res/7');
      await stream.untilText('first ');
      expect((await server.get('/passthrough/7')).status).toBe(429);
      reports.stream.end('last');
      await fixture.expectNothingLocked();
    });

    test.each(['file', 'res'])(
      `releases its lock if the client disconnects from a stream: %s on ${platform}`,
      async (route) => {
        const { server, reports, released } = await start();
        reports.stream.write('first ');
        const stream = await server.open(`/${route}/7`);
        await stream.untilText('first ');
        expect(await fixture.lockedKeys()).toEqual(['report:7']);
        stream.leave();
        await fixture.expectNothingLocked();
        await waitFor(() => released.length > 0);
        expect(released).toHaveLength(1);
      },
    );
  }
});

describeWithRedis('A locked handler whose client disconnects', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    const start = async () => startReports(fixture, platform);

    test.each(['plain', 'locked'])(
      `holds the lock until the running handler ends: %s on ${platform}`,
      async (route) => {
        const { server, reports, released } = await start();
        const { client } = server.begin(`/${route}/7`, { method: 'POST' });
        await reports.entered.promise;
        await server.abandon(client);
        expect(await fixture.lockedKeys()).toEqual(['report:7']);
        expect(released).toEqual([]);

        reports.leave.resolve();
        await fixture.expectNothingLocked();
        await waitFor(() => released.length > 0);
        expect(released).toMatchObject([{ key: 'report:7', outcome: 'released' }]);
        expect((await server.post(`/${route}/7`)).status).toBe(201);
      },
    );

    test(`leaves the queue without taking the lock on ${platform}`, async () => {
      const { server, reports, acquired, refused } = await start();
      const elsewhere = await fixture.lockElsewhere('report:7');
      const { requested } = await fixture.watchRequests('report:7');
      const { client } = server.begin('/plain/7', { method: 'POST' });
      await requested();
      client.abort();
      await waitFor(() => refused.length > 0);
      expect(refused).toMatchObject([{ key: 'report:7', code: 'LOCK_ABORTED' }]);

      await elsewhere.release();
      reports.leave.resolve();
      expect((await server.post('/plain/7')).status).toBe(201);
      expect([reports.calls, acquired.length]).toEqual([1, 1]);
      await fixture.expectNothingLocked();
    });

    test(`leaves the local queue without affecting other requests on ${platform}`, async () => {
      const { server, reports, refused } = await start();
      const first = server.post('/plain/7');
      await reports.entered.promise;
      const { client } = server.begin('/plain/7', { method: 'POST' });
      // The timeout error reports how many callers were waiting, including the one that timed out.
      await waitFor(async () => {
        const error = await rejection(server.locks.acquire('report:7', { wait: 1 }));
        return (error as LockTimeoutError).waiting === 2;
      });
      client.abort();
      await waitFor(() => refused.some(({ code }) => code === 'LOCK_ABORTED'));

      const third = server.post('/plain/7');
      reports.leave.resolve();
      expect([(await first).status, (await third).status]).toEqual([201, 201]);
      expect(reports.calls).toBe(2);
      await fixture.expectNothingLocked();
    });
  }
});
