import { expect, jest, test } from '@jest/globals';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';

jest.unstable_mockModule('../../../libs/redis-lock/src/nest/nest-version.js', () => ({ IS_NEST_11: true }));
const { describeWithRedis } = await import('../../support/servers/redis.js');
const { NestFixture } = await import('../support/nest-fixture.js');
const { oneRoute } = await import('./one-route.js');

describeWithRedis('With the default body of Nest 11.0.0, a replay', () => {
  const fixture = NestFixture.use();

  test.each([
    ['is refused if the parsers have skipped the body', 'text/plain', {}, 1],
    ['logs nothing if a parser found the body empty', 'application/json; charset=utf-8', {}, 0],
    ['logs nothing if a parser found the form empty', 'application/x-www-form-urlencoded', {}, 0],
    ['logs nothing if multer found the body empty', 'text/plain', Object.create(null), 0],
    ['logs nothing if a middleware has set the body', 'text/plain', { text: 'one' }, 0],
  ])('%s', async (_, type, body, count) => {
    const read = async (request: Readable, _response: unknown, next: () => void) => {
      await text(request);
      Object.assign(request, { body });
      next();
    };
    const controllers = [oneRoute(() => 'done')];
    const server = await fixture.server({
      controllers,
      lock: { warnings: { misuse: 'throw' } },
      configure: (app) => app.use(read),
    });
    const send = async () => (await server.post('/', 'one', { 'idempotency-key': 'k', 'content-type': type })).status;
    expect([await send(), await send()]).toEqual([201, count ? 409 : 201]);
    expect(fixture.logs.of('warn')).toEqual(Array(count).fill(expect.stringContaining('BODY_NOT_COMPARED')));
  });
});
