import { expect, test } from '@jest/globals';
import {
  Controller,
  Get,
  Injectable,
  Put,
  Query,
  UseGuards,
  type CanActivate,
  type ExecutionContext,
} from '@nestjs/common';
import {
  currentLock,
  FencedHandler,
  fencingHeaders,
  Idempotent,
  IdempotentHandler,
  Locked,
  LockedHandler,
} from 'nestjs-redis-lock';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

/** Sets a user whose id is an empty string. */
class EmptyUserGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    context.switchToHttp().getRequest<{ user: object }>().user = { id: '' };
    return true;
  }
}

@Controller()
class Requests {
  @Get('locked')
  @LockedHandler('order:<query.tenant>:<query.id>')
  locked(): object {
    return { held: currentLock().key };
  }

  @Get('optional')
  @LockedHandler('order:<query.tenant?>:<query.id?:int>:5')
  optional(): object {
    return { held: currentLock().key };
  }

  @Get('mine')
  @UseGuards(EmptyUserGuard)
  @LockedHandler('order:<user.id>')
  mine(): object {
    return {};
  }

  @Get('piped')
  @Locked('order:<id>')
  async piped(@Query('id') id: string): Promise<string> {
    return id;
  }

  @Put('fenced')
  @FencedHandler('order:<query.id>')
  fenced(): object {
    return {};
  }

  @Put('idempotent')
  @IdempotentHandler('order:<query.id>')
  idempotent(): object {
    return {};
  }
}

@Injectable()
class Orders {
  readonly calls: unknown[][] = [];

  @Locked('order:<tenant?>:<id>')
  async locked(tenant: string | null | undefined, id: string): Promise<string> {
    this.calls.push([tenant, id]);
    return currentLock().key;
  }

  @Idempotent('order:<id>')
  async once(id: string): Promise<string> {
    return id;
  }
}

describeWithRedis('A missing value in a key', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    test(`causes a 400 that names the request part on ${platform}, unless the placeholder has a "?"`, async () => {
      const server = await fixture.server({ controllers: [Requests], platform });
      const blank = ['', '%20', '%09%0A', '%C2%A0'];
      for (const id of blank) {
        const response = await server.get(`/locked?tenant=a&id=${id}`);
        expect([response.status, response.json]).toEqual([400, expect.objectContaining({ error: 'LOCK_ARGUMENT' })]);
        expect(response.text).toContain('query.id');
        expect((await server.get(`/locked?tenant=${id}&id=5`)).text).toContain('query.tenant');
      }
      expect((await server.get('/locked?tenant=a&id=5')).json).toEqual({ held: 'order:a:5' });
      expect((await server.get('/mine')).status).toBe(500);

      for (const query of ['', '?tenant=&id=']) {
        expect((await server.get(`/optional${query}`)).json).toEqual({ held: 'order:::5' });
      }
      expect((await server.get('/optional?tenant=a&id=7')).json).toEqual({ held: 'order:a:7:5' });
      expect((await server.get('/optional?id=07')).status).toBe(400);
    });

    test(`causes a 400 in @FencedHandler and @IdempotentHandler on ${platform}`, async () => {
      const server = await fixture.server({ controllers: [Requests], platform });
      const headers = { ...fencingHeaders(5), 'idempotency-key': 'a' };
      for (const path of ['fenced', 'idempotent']) {
        const put = async (id: string, more = {}): Promise<number> =>
          (await server.get(`/${path}?id=${id}`, { method: 'PUT', headers: { ...headers, ...more } })).status;
        expect([await put(''), await put('%20'), await put('5')]).toEqual([400, 400, 200]);
      }
      const nothing = { method: 'PUT', headers: { 'idempotency-key': '\u00a0' } };
      expect((await server.get('/idempotent?id=5', nothing)).json).toMatchObject({ error: 'IDEMPOTENCY_KEY_MISSING' });
    });
  }

  test('causes a 500 on a route with @Locked, and the log suggests @LockedHandler', async () => {
    const server = await fixture.server({ controllers: [Requests] });
    for (const query of ['', '?id=']) expect((await server.get(`/piped${query}`)).status).toBe(500);
    const message =
      /placeholder <id> of "order:<id>".* If the value comes from a request, validate it in a pipe, or use @LockedHandler.*which responds with 400\./;
    expect(fixture.logs.of('error')).toEqual([expect.stringMatching(message), expect.stringMatching(message)]);
  });

  test('makes a direct call throw, unless the placeholder has a "?"', async () => {
    const orders = (await fixture.module({ providers: [Orders] })).get(Orders);
    expect(await rejection(orders.once(' '))).toMatchObject({ code: 'LOCK_ARGUMENT', httpStatus: 500 });
    expect(await rejection(orders.locked('a', ''))).toMatchObject({
      message: expect.stringMatching(
        /placeholder <id> of "order:<tenant\?>:<id>": a placeholder is "".* is intended\.$/,
      ),
    });
    expect(orders.calls).toEqual([]);
    for (const tenant of [undefined, null, '', ' ']) expect(await orders.locked(tenant, '5')).toBe('order::5');
    expect(await orders.locked('a', '5')).toBe('order:a:5');
  });
});
