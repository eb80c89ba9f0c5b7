import { fileURLToPath } from 'node:url';
import { describe, expect, test } from '@jest/globals';
import { credentials, makeGenericClientConstructor, type ClientDuplexStream } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { applyDecorators, Controller } from '@nestjs/common';
import { GrpcStreamMethod, Transport } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { Locked, type LockedOptions } from 'nestjs-redis-lock';
import { from, lastValueFrom, Subject, toArray, type Observable } from 'rxjs';
import { freePort } from '../../../scripts/lib/free-port.mjs';
import { describeWithRedis } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
import { NestFixture } from '../support/nest-fixture.js';

type Row = { n: number };
type Handler = (rows: Observable<Row>) => unknown;

const protoPath = fileURLToPath(new URL('imports.proto', import.meta.url));
const ROWS = [1, 2, 3, 4, 5, 6].map((n) => ({ n }));

function throughSubject(rows: Observable<Row>): Observable<Row> {
  const replies = new Subject<Row>();
  rows.subscribe(replies);
  return replies;
}

async function awaitAll(rows: Observable<Row>): Promise<Observable<Row>> {
  (rows as unknown as { drainBuffer(): void }).drainBuffer();
  return from(await lastValueFrom(rows.pipe(toArray())));
}

describeWithRedis('A locked @GrpcStreamMethod', () => {
  const fixture = NestFixture.use();

  describe.each(['grpc import', 'import grpc', 'grpc import more', 'import more grpc'])(
    'with the decorators %s',
    (order) => {
      async function upload(handler: Handler, options: LockedOptions): Promise<ClientDuplexStream<Row, Row>> {
        const decorators = order
          .split(' ')
          .map((name) => (name === 'grpc' ? GrpcStreamMethod('Imports') : Locked(name, options)) as MethodDecorator);
        @Controller()
        class Imports {
          @applyDecorators(...decorators.reverse())
          upload(rows: Observable<Row>): unknown {
            return handler(rows);
          }
        }
        const url = `127.0.0.1:${await freePort()}`;
        const module = await Test.createTestingModule({ controllers: [Imports], imports: [fixture.lockModule()] })
          .setLogger(fixture.logs)
          .compile();
        const app = module.createNestMicroservice({
          transport: Transport.GRPC,
          options: { url, package: 'shop', protoPath },
        });
        fixture.closeLater(async () => app.close());
        await app.listen();
        const Client = makeGenericClientConstructor(
          loadSync(protoPath)['shop.Imports'] as ServiceDefinition,
          'Imports',
        );
        const client = new Client(url, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
        fixture.closeLater(() => client.close());
        return client['upload']!();
      }

      describe.each([3, 6])('gets each message once and in order, when %d of 6 arrive before its lock', (early) => {
        test.each<[string, LockedOptions['returns'], Handler]>([
          ['returns them', 'observable', (rows) => rows],
          ['replies through a Subject', 'observable', throughSubject],
          ['resolves to a Subject', 'promise', async (rows) => throughSubject(rows)],
          [
            'subscribes, and resolves to a Subject later',
            'promise',
            async (rows) => {
              const replies = throughSubject(rows);
              await fixture.redis.ping();
              return replies;
            },
          ],
          ['drains the buffer and awaits them all', 'promise', awaitAll],
        ])('and it %s', async (_, returns, handler) => {
          const elsewhere = await fixture.lockElsewhere('import');
          let hasStarted = false;
          const call = await upload((rows) => ((hasStarted = true), handler(rows)), { returns, wait: '1m' });
          for (const row of ROWS.slice(0, early)) await new Promise((resolve) => call.write(row, resolve));
          if (early === ROWS.length) call.end();
          await waitFor(async () => fixture.redis.exists(`${fixture.redisKey('import')}:queue`));
          await elsewhere.release();
          await waitFor(() => hasStarted);
          for (const row of ROWS.slice(early)) call.write(row);
          if (early < ROWS.length) call.end();
          expect(await call.toArray()).toEqual(ROWS);
        });
      });

      test('fails the call if the lock is busy', async () => {
        await fixture.lockElsewhere('import');
        const call = await upload((rows) => rows, { returns: 'observable', wait: 0 });
        await expect(call.end({ n: 1 }).toArray()).rejects.toThrow('UNKNOWN: Internal server error');
      });
    },
  );
});
