import { expect, test } from '@jest/globals';
import { Controller, Headers, Next, Post, Res } from '@nestjs/common';
import { Context, Info, Mutation } from '@nestjs/graphql';
import { Idempotent, IdempotentHandler, Locked } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

interface Reply {
  status(code: number): Reply;
  send(body?: unknown): void;
}

class BaseHooks {
  @Post('inherited')
  @Idempotent('inherited')
  async inherited(@Res() response: Reply): Promise<void> {
    response.send();
  }
}

@Controller()
class Hooks extends BaseHooks {
  @Idempotent('above')
  @Post('above')
  async above(@Res() response: Reply): Promise<void> {
    response.send();
  }

  @Post('next')
  @Locked('other')
  @Idempotent('next')
  async next(@Next() next: () => void): Promise<void> {
    next();
  }
}

@Controller()
class CorrectHooks {
  private runs = 0;

  @Post('moved')
  async moved(@Headers('x-id') id: string, @Res() response: Reply): Promise<void> {
    response.status(202).send(await this.work(id));
  }

  @Idempotent('work:<id>')
  async work(id: string): Promise<object> {
    return { id, run: ++this.runs };
  }

  @Post('handler')
  @IdempotentHandler('handler')
  async handler(@Headers('x-id') id: string, @Res({ passthrough: true }) response: Reply): Promise<object> {
    response.status(202);
    return { id, run: ++this.runs };
  }

  @Post('passthrough')
  @Idempotent('passthrough')
  async passthrough(@Res({ passthrough: true }) response: Reply): Promise<void> {
    response.status(202);
  }
}

class Resolver {
  @Mutation(() => Boolean)
  @Idempotent('mutation')
  async pay(@Context() context: object, @Info() info: object): Promise<boolean> {
    return context !== info;
  }
}

describeWithRedis('@Idempotent on a handler that writes its own response', () => {
  const fixture = NestFixture.use();
  const warnings = (): string[] => fixture.logs.of('warn').filter((line) => line.includes('[RESPONSE_NOT_REPLAYED]'));

  test('fails the startup', async () => {
    await expect(fixture.module({ controllers: [Hooks] })).rejects.toMatchObject({ warning: 'RESPONSE_NOT_REPLAYED' });
  });

  test('is found in each form', async () => {
    await fixture.module({ controllers: [Hooks], lock: { warnings: { RESPONSE_NOT_REPLAYED: 'warn' } } });
    expect(warnings()).toEqual(
      ['above', 'next', 'inherited'].map((name) =>
        expect.stringMatching(`on Hooks.${name}: .*@Res.*@IdempotentHandler`),
      ),
    );
  });

  test.each(PLATFORMS)(
    'responds to a repeated request on %s with either suggested fix, and logs nothing',
    async (platform) => {
      const server = await fixture.server({ controllers: [CorrectHooks], providers: [Resolver], platform });
      const post = async (path: string, headers = {}): Promise<unknown> =>
        server.post(path, {}, { 'x-id': 'a', ...headers });
      for (let delivery = 0; delivery < 2; delivery++) {
        expect(await post('/moved')).toMatchObject({ status: 202, json: { run: 1 } });
        expect(await post('/handler', { 'idempotency-key': 'k' })).toMatchObject({ status: 202, json: { run: 2 } });
      }
      expect(warnings()).toEqual([]);
    },
  );
});
