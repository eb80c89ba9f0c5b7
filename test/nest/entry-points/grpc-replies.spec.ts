import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { firstValueFrom } from 'rxjs';
import { freePort } from '../../../scripts/lib/free-port.mjs';
import { LockFixture } from '../../support/lock-fixture.js';
import { describeWithRedis } from '../../support/redis.js';
import { runUploads, throughSubject, type Upload } from './grpc-uploads.js';

describeWithRedis('A locked @GrpcStreamMethod', () => {
  const fixture = LockFixture.use();
  const run = async (...uploads: Upload[]) =>
    runUploads(uploads, await freePort(), { connection: fixture.url, prefix: fixture.prefix });

  test.each(['grpc Locked', 'grpc LockedHandler', 'grpc service'])(
    'warns about lost replies if the method returns their Subject after a second: %s',
    async (place) => {
      const body: Upload['body'] = async (rows) => {
        const replies = throughSubject(rows);
        await firstValueFrom(rows);
        return sleep(20, replies);
      };
      const { late } = await run({ name: 'late', place, body, early: 6, isBusy: true });
      expect(late).toEqual({ replies: [], isLocked: false, warnings: [expect.stringContaining('ReplaySubject')] });
    },
  );
});
