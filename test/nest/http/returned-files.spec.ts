import { once } from 'node:events';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, jest, test } from '@jest/globals';
import { applyDecorators, Controller, Post, StreamableFile } from '@nestjs/common';
import { IdempotentHandler, Locked, LockedHandler, LockService } from 'nestjs-redis-lock';
import { mergeMap } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { piped } from '../idempotent/one-route.js';
import { NestFixture } from '../support/nest-fixture.js';

describeWithRedis('A returned file that fails to open', () => {
  const fixture = NestFixture.use();
  /** Like Nest 11, which listens only once it has the result. */
  const listen = piped(mergeMap(async (file: StreamableFile) => String(await once(file.getStream(), 'error'))));

  test.each([
    ['@Locked', Locked('file') as MethodDecorator],
    ['@LockedHandler', LockedHandler('file')],
    ['@IdempotentHandler', IdempotentHandler('file')],
  ])('passes its error on to Nest under %s', async (_, decorator) => {
    @Controller()
    class Files {
      @Post()
      @applyDecorators(listen, decorator)
      async download(): Promise<StreamableFile> {
        const file = new StreamableFile(new Readable());
        setImmediate(() => file.getStream().destroy(new Error('ENOENT')));
        file.getStream().removeAllListeners('error');
        return file;
      }
    }
    const server = await fixture.server({ controllers: [Files] });
    expect((await server.post('/', {}, { 'idempotency-key': 'k' })).text).toBe('Error: ENOENT');
  });

  test("doesn't repeat an error that the application has handled", async () => {
    const onError = jest.fn();
    const stream = new Readable().on('error', onError);
    await (await fixture.module({})).get(LockService).run('file', () => new StreamableFile(stream));
    stream.emit('error', new Error('a row was skipped'));
    stream.on('error', onError);
    await nextTurn();
    expect(onError).toHaveBeenCalledTimes(1);
  });
});
