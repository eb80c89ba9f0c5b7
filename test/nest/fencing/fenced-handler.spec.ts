import { expect, test } from '@jest/globals';
import { Controller, Headers, Injectable, Put } from '@nestjs/common';
import { FENCING_TOKEN_HEADER, FencedHandler, fencingHeaders, MemoryLockStore } from 'nestjs-redis-lock';
import { ChildProcess } from '../../support/processes/child-process.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import { thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';

@Injectable()
class Written {
  readonly tokens: string[] = [];
}

@Controller('reports')
class ReportController {
  constructor(private readonly written: Written) {}

  @Put(':id')
  @FencedHandler('report:<params.id>')
  write(@Headers(FENCING_TOKEN_HEADER) token: string): object {
    this.written.tokens.push(token);
    return { token };
  }

  @Put('open/:id')
  @FencedHandler('report:<params.id>', { required: false, keep: '1h' })
  open(): object {
    return {};
  }
}

describeWithRedis('Fencing a request', () => {
  const fixture = NestFixture.use();
  const parts = { controllers: [ReportController], providers: [Written] };

  for (const platform of PLATFORMS) {
    const start = async () => fixture.server({ ...parts, platform });

    test(`responds with 409 on ${platform} to a holder that was paused beyond its lease while another one wrote`, async () => {
      const server = await start();
      const { locks } = server;
      const late = ChildProcess.start(new URL('../../support/processes/fenced-writer.mjs', import.meta.url), {
        url: sharedRedisUrl(),
        prefix: fixture.prefix,
        to: 'http',
        service: `${server.url}/reports/7`,
      });
      fixture.closeLater(() => late.kill('SIGKILL'));
      await late.waitForEvent('holding');
      late.kill('SIGSTOP');
      await locks.run(
        'order',
        async (lock) => {
          const response = await server.get('/reports/7', { method: 'PUT', headers: fencingHeaders(lock) });
          expect(response).toMatchObject({ status: 200, json: { token: String(lock.fencingToken) } });
        },
        { wait: '50s' },
      );
      late.kill('SIGCONT');
      late.writeLine('write');
      expect(await late.waitForEvent('rejected')).toMatchObject({ code: 'LOCK_FENCED' });
      expect(server.app.get(Written).tokens).toHaveLength(1);
      await late.exit();
    });

    test(`keeps the highest token of each key across all nodes on ${platform}`, async () => {
      const nodes = [await start(), await start()] as const;
      const put = async (node: 0 | 1, id: number, token: string): Promise<number> =>
        (await nodes[node].get(`/reports/${id}`, { method: 'PUT', headers: { 'X-Fencing-Token': token } })).status;
      expect([await put(0, 1, '7'), await put(1, 1, '7'), await put(1, 1, '9'), await put(0, 1, '8')]).toEqual([
        200, 200, 200, 409,
      ]);
      expect(await put(0, 2, '8')).toBe(200);
    });

    test(`responds with 400 on ${platform} to an invalid token, and to a missing one unless it is optional`, async () => {
      const server = await start();
      for (const headers of [
        {},
        ...['', '0', '-1', '1.5', 'abc', '99999999999999999', '1e3'].map((token) => ({
          [FENCING_TOKEN_HEADER]: token,
        })),
      ]) {
        const response = await server.get('/reports/7', { method: 'PUT', headers });
        const message = 'The X-Fencing-Token header is missing or invalid';
        expect(response).toMatchObject({ status: 400, json: { error: 'LOCK_ARGUMENT', message } });
      }
      expect(await server.get('/reports/open/7', { method: 'PUT' })).toMatchObject({ status: 200 });
      expect((await server.get('/reports/open/7', { method: 'PUT', headers: { 'X-Fencing-Token': 'x' } })).status).toBe(
        400,
      );
    });
  }

  test('works without HTTP through locks.fence(), on every store except Redlock', async () => {
    const shared = new MemoryLockStore();
    for (const client of [fixture.client(), fixture.client({ connection: undefined, store: shared })]) {
      await client.fence('report', 7);
      await client.fence('report', { fencingToken: 9 }, { keep: '1h' });
      await expect(client.fence('report', 8)).rejects.toMatchObject({ code: 'LOCK_FENCED', newerToken: 9 });
      await client.run('report', async (lock) => client.fence('report', lock));
      await expect(client.fence('report', 9)).rejects.toMatchObject({ code: 'LOCK_FENCED' });
      await expect(client.fence('report', 0)).rejects.toMatchObject({ code: 'LOCK_ARGUMENT' });
      for (const keep of [0, 3_600])
        await expect(client.fence('report', 1, { keep })).rejects.toMatchObject({ code: 'LOCK_ARGUMENT' });
    }
    const nodes = ['redis://localhost:1', 'redis://localhost:2', 'redis://localhost:3'];
    const over = fixture.client({ connection: undefined, nodes });
    await expect(over.fence('report', 7)).rejects.toMatchObject({ code: 'LOCK_ARGUMENT' });
  });

  test.each([
    ['report:<id>', {}, 'must start with one of'],
    ['report', { keep: 3_600 }, "Write '3600s'"],
    ['report', { keep: 0 }, 'option "keep"'],
    ['report', { required: 'no' }, 'option "required"'],
    ['report', { ttl: '1s' }, 'unknown option "ttl"'],
  ])('rejects @FencedHandler(%j, %j) when the class is defined', (key, options, message) => {
    const error = thrownBy(() => {
      class Wrong {
        @FencedHandler(key, options as never)
        write(): void {}
      }
      return Wrong;
    });
    expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', message: expect.stringContaining(message) });
  });
});
