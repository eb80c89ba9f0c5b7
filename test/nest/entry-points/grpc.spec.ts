import { expect, test } from '@jest/globals';
import { freePort } from '../../../scripts/lib/free-port.mjs';
import { LockFixture } from '../../support/lock-fixture.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { COMPLETE, runUploads, throughSubject, usualUploads, type Upload } from './grpc-uploads.js';

describeWithRedisServer('A locked @GrpcStreamMethod', () => {
  const fixture = LockFixture.use();
  const run = async (...uploads: Upload[]) =>
    runUploads(uploads, await freePort(), { connection: fixture.server.url, prefix: fixture.prefix });

  test('gets each message once and in order, and frees its lock', async () => {
    const uploads = usualUploads(true);
    const outcomes = Object.entries(await run(...uploads));
    expect(outcomes).toHaveLength(uploads.length);
    expect(outcomes.filter(([, outcome]) => JSON.stringify(outcome) !== JSON.stringify(COMPLETE))).toEqual([]);
  }, 180_000);

  test('leaves the message replay to a handler that subscribes before it calls a locked service', async () => {
    const handler: Upload['handler'] = async (rows, service) => {
      const replies = throughSubject(rows);
      await service(rows);
      return replies;
    };
    const upload = { name: 'own', place: 'grpc service', handler, early: 6, isBusy: true };
    expect(await run({ ...upload, body: async (rows) => rows })).toEqual({ own: COMPLETE });
  });

  test.each(['grpc Locked', 'Locked grpc', 'grpc Locked Locked', 'Locked Locked grpc', 'grpc LockedHandler'])(
    'fails the call if the lock is busy: %s',
    async (place) => {
      const { busy } = await run({ name: 'busy', place, body: (rows) => rows, early: 6, isBusy: true, wait: 0 });
      expect(busy?.replies).toContain('UNKNOWN: Internal server error');
    },
  );
});
