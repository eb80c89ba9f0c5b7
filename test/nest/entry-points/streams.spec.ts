import { PassThrough } from 'node:stream';
import { expect, test } from '@jest/globals';
import { Controller, Get, StreamableFile } from '@nestjs/common';
import { Locked, LockedHandler } from 'nestjs-redis-lock';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

@Controller()
class Files {
  readonly body = new PassThrough();

  @Get('locked')
  @Locked('file', { wait: 0 })
  async locked(): Promise<StreamableFile> {
    return new StreamableFile(this.body);
  }

  @Get('handler')
  @LockedHandler('file', { wait: 0 })
  handler(): StreamableFile {
    return new StreamableFile(this.body);
  }
}

describeWithRedis('A StreamableFile under a lock', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    test.each([
      ['locked', false],
      ['handler', true],
    ])(`on ${platform}, the route /%s holds the lock while the body is written: %s`, async (route, held) => {
      const server = await fixture.server({ controllers: [Files], platform });
      const { body } = server.app.get(Files);
      body.write('one');
      const stream = await server.open(`/${route}`);
      await stream.untilText('one');
      if (!held) await waitFor(async () => !(await fixture.isLocked('file')));
      expect(await fixture.isLocked('file')).toBe(held);
      body.end(' two');
      expect(await stream.rest()).toBe('one two');
      await fixture.expectNothingLocked();
    });
  }
});
