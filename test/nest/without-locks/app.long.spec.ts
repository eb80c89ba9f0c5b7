import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { RedisLockModule } from 'nestjs-redis-lock';
import {
  describeWithMariadb,
  describeWithRedis,
  LONG_COMMAND_TIMEOUT,
  sharedRedisUrl,
  uniquePrefix,
} from '../../support/servers/redis.js';
import { PLATFORMS } from '../support/nest-fixture.js';
import { visit, type Setup, type Visit } from './app.js';
import { emptyDatabase, type TestDatabase } from '../../support/servers/mariadb.js';

const VARIANTS = PLATFORMS.flatMap((platform) =>
  [false, true].map((hasGlobalInterceptor) => ({ platform, hasGlobalInterceptor })),
);

describeWithRedis('An app that takes no lock', () => {
  describeWithMariadb('with a database', () => {
    let server: TestDatabase;
    let database: Setup['database'];
    const alone = new Map<object, Visit>();

    // These run first, because the module patches classes that all apps of a process share.
    beforeAll(async () => {
      server = await emptyDatabase();
      database = { type: 'mariadb', url: server.url };
      for (const variant of VARIANTS) alone.set(variant, await visit({ ...variant, database, imports: [] }));
    }, 120_000);
    afterAll(async () => server.stop());

    describe.each(VARIANTS)('on $platform, global interceptor: $hasGlobalInterceptor', (variant) => {
      let expected: Visit;
      let actual: Visit;

      beforeAll(async () => {
        const options = {
          connection: sharedRedisUrl(),
          prefix: uniquePrefix(),
          commandTimeout: LONG_COMMAND_TIMEOUT,
        } as const;
        expected = alone.get(variant) as Visit;
        actual = await visit({ ...variant, database, imports: [RedisLockModule.forRoot(options)] });
      }, 120_000);

      test('sends the same statuses, headers and bodies', () => {
        expect(expected.answers).toMatchObject({
          'results/plain?kind=filtered': { status: 402 },
          'others/events': { body: expect.stringContaining('data: a') },
          'others/emits': { body: 'sent' },
          'notes/byHand': { body: '[{"text":"by hand"},{"text":"outer"}]' },
          '{ observed }': { body: '{"data":{"observed":"last"}}' },
          'jobs/run': { body: '["hourly"]' },
        });
        expect(actual.answers).toEqual(expected.answers);
      });

      test('sends the same SQL', () => {
        expect(expected.sql).toContainEqual(expect.stringContaining('ROLLBACK TO SAVEPOINT'));
        expect(actual.sql).toEqual(expected.sql);
      });

      test('calls its hooks and interceptors in the same order', () => {
        expect(expected.calls).toContain('inner.onApplicationShutdown');
        expect(actual.calls).toEqual(expected.calls);
      });

      test('logs the same warnings and errors', () => {
        expect(actual.logged).toEqual(expected.logged);
      });

      test('differs only in sending the plain result of an @Sse() route as an event', () => {
        expect(actual.plainEvent).toMatchObject({ status: 200, body: expect.stringContaining('data: plain') });
      });
    });
  });
});
