import type { ServerResponse } from 'node:http';
import { afterEach, describe, expect, it } from '@jest/globals';
import { ClassSerializerInterceptor, Controller, Post, RequestTimeoutException, Res } from '@nestjs/common';
import { UseInterceptors, type INestApplication, type NestInterceptor, type Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Exclude } from 'class-transformer';
import { Idempotent, IdempotentHandler, Locked, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { makeBusy } from 'nestjs-redis-lock/testing';
import { throwError, timeout } from 'rxjs';

class User {
  joined = new Date(0);
  @Exclude() password = 'secret';
}

class Card {
  @Exclude() number = 'secret';

  toJSON(): object {
    return { number: this.number };
  }
}

const timeLimit: NestInterceptor = {
  intercept: (_, next) =>
    next.handle().pipe(timeout({ first: 100, with: () => throwError(() => new RequestTimeoutException()) })),
};

@Controller()
@UseInterceptors(ClassSerializerInterceptor)
class Routes {
  runs = 0;
  finish = (): void => {};

  @Post('users')
  @Idempotent('users')
  async users(): Promise<object> {
    return { run: ++this.runs, users: [new User()] };
  }

  @Post('card')
  @Idempotent('card')
  async card(): Promise<Card> {
    return new Card();
  }

  @Post('constant')
  @IdempotentHandler('constant')
  async constant(): Promise<void> {}

  @Post('optional')
  @IdempotentHandler('optional:<user.sub?>')
  async optional(): Promise<void> {}

  @Post('upload')
  @IdempotentHandler('upload:<user.id>')
  async upload(): Promise<void> {}

  @Post('busy')
  @Idempotent('busy')
  @Locked('wallet', { wait: 0, onBusy: () => 'later' })
  async busy(): Promise<string> {
    return 'paid';
  }

  @Post('status')
  @Idempotent('status')
  async status(@Res({ passthrough: true }) response: ServerResponse): Promise<number> {
    if (++this.runs === 1) response.statusCode = 503;
    return this.runs;
  }

  @Post('slow')
  @UseInterceptors(timeLimit)
  @IdempotentHandler('slow:<user.id>', { wait: '10s' })
  async slow(): Promise<void> {
    await new Promise<void>((resolve) => (this.finish = resolve));
  }
}

@Controller()
class Override extends Routes {
  @Post('upload')
  override async upload(): Promise<void> {}
}

@Controller()
class OwnResponse {
  @Post()
  @Idempotent('own')
  async pay(@Res() response: ServerResponse): Promise<void> {
    response.end();
  }
}

@Controller()
class SharedKey {
  @Idempotent('payment')
  async charge(): Promise<void> {}

  @Idempotent('payment')
  async refund(): Promise<void> {}
}

describe('Idempotent calls', () => {
  let app: INestApplication;
  afterEach(() => app.close());

  async function start(controller: Type = Routes): Promise<void> {
    const imports = [RedisLockModule.forRoot({ store: 'memory' })];
    const module = await Test.createTestingModule({ imports, controllers: [controller] }).compile();
    app = module.createNestApplication({ logger: false, forceCloseConnections: true });
    app.use((request: ServerResponse['req'], _: unknown, next: () => void) => {
      Object.assign(request, { user: { id: 7 } });
      if (request.url === '/upload') request.resume().on('end', next);
      else next();
    });
    await app.listen(0, '127.0.0.1');
  }

  async function post(path: string): Promise<string> {
    const init = { method: 'POST', headers: { 'idempotency-key': 'k' }, body: 'a file' };
    const response = await fetch(`${await app.getUrl()}/${path}`, init);
    return `${response.status} ${await response.text()}`;
  }

  const users = /^201 {"run":1,"users":\[{"joined":"1970-01-01T00:00:00.000Z"}]}$/;

  it.each<[string, RegExp, RegExp]>([
    ['users', users, users],
    ['card', /^201 {}$/, /^409 .*LOCK_ANSWER_NOT_KEPT/],
    ['constant', /^500/, /^500/],
    ['optional', /^500/, /^500/],
    ['upload', /^201/, /^409 .*IDEMPOTENCY_BODY_NOT_COMPARED/],
    ['status', /^503 1$/, /^201 2$/],
  ])('answer /%s and its repeat', async (path, first, repeat) => {
    await start();
    expect(await post(path)).toMatch(first);
    expect(await post(path)).toMatch(repeat);
  });

  it('run after onBusy has stood in', async () => {
    await start();
    const busy = await makeBusy(app.get(LockService), 'wallet');
    expect(await post('busy')).toBe('201 later');
    await busy.release();
    expect(await post('busy')).toBe('201 paid');
  });

  it('are not repeated after an inner timeout', async () => {
    await start();
    expect(await post('slow')).toMatch(/^408/);
    app.get(Routes).finish();
    expect(await post('slow')).toMatch(/^409 .*IDEMPOTENCY_OUTCOME_UNKNOWN/);
  });

  it.each<[string, Type]>([
    ['HANDLER_NOT_INTERCEPTED', Override],
    ['RESPONSE_NOT_REPLAYED', OwnResponse],
    ['DUPLICATE_IDEMPOTENT_KEY', SharedKey],
  ])('fail the startup with %s', async (warning, controller) => {
    await expect(start(controller)).rejects.toMatchObject({ warning });
  });
});
