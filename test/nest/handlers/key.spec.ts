import { expect, test } from '@jest/globals';
import {
  Controller,
  Get,
  Injectable,
  Param,
  ParseIntPipe,
  Post,
  UseGuards,
  type CanActivate,
  type ExecutionContext,
} from '@nestjs/common';
import { currentLock, LockArgumentError, LockedHandler } from 'nestjs-redis-lock';
import { recordEvents, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

/** Puts a user into the request, as guards do. */
class AuthGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const request = context.switchToHttp().getRequest<{ headers: Record<string, string>; user?: object }>();
    if (request.headers['x-user-id']) request.user = { id: Number(request.headers['x-user-id']) };
    return true;
  }
}

@Injectable()
class Vouchers {
  readonly held: string[] = [];
  /** Runs under the lock. */
  during = async (): Promise<void> => {};

  async buy(): Promise<{ held: string }> {
    const held = currentLock().key;
    this.held.push(held);
    await this.during();
    return { held };
  }
}

@Controller()
class VoucherController {
  constructor(private readonly vouchers: Vouchers) {}

  @Post('vouchers/:voucherId')
  @LockedHandler('voucher:<params.voucherId:int>', { wait: 0 })
  async byParam(): Promise<object> {
    return this.vouchers.buy();
  }

  @Get('vouchers')
  @LockedHandler('voucher:<query.voucherId:int>', { wait: 0 })
  async byQuery(): Promise<object> {
    return this.vouchers.buy();
  }

  @Post('vouchers')
  @LockedHandler('voucher:<body.order.voucherId:int>', { wait: 0 })
  async byBody(): Promise<object> {
    return this.vouchers.buy();
  }

  @Get('tenant')
  @LockedHandler('tenant:<headers.x-tenant>', { wait: 0 })
  async byHeader(): Promise<object> {
    return this.vouchers.buy();
  }

  @LockedHandler('order:<user.id>:<params.name>:<query.page>', { wait: 0 })
  @UseGuards(AuthGuard)
  @Get('mine/:name')
  async byUser(): Promise<object> {
    return this.vouchers.buy();
  }

  @Post('piped/:voucherId')
  @LockedHandler('voucher:<params.voucherId>', { wait: 0 })
  async piped(@Param('voucherId', ParseIntPipe) voucherId: number): Promise<object> {
    return { voucherId, ...(await this.vouchers.buy()) };
  }
}

const RAW = [
  '09', '+9', ' 9', '9 ', '9.0', '9e0', '0x9', '-0', '９', 'x[]=1', '{"a":1}', 'NaN', 'null', 'true', '9,9', '9\n',
]; // prettier-ignore

describeWithRedis('The key of @LockedHandler', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    const start = async () => {
      const server = await fixture.server({ controllers: [VoucherController], providers: [Vouchers], platform });
      return { server, vouchers: server.app.get(Vouchers), acquired: recordEvents(server.locks, 'acquired') };
    };

    test(`accepts only canonical integers for <params.voucherId:int> on ${platform}, and responds with 400 otherwise`, async () => {
      const { server, vouchers, acquired } = await start();
      const response = await server.post('/vouchers/9');
      expect([response.status, response.json]).toEqual([201, { held: 'voucher:9' }]);
      expect((await server.post('/vouchers/-9')).json).toEqual({ held: 'voucher:-9' });

      const responses = await Promise.all(RAW.map(async (raw) => server.post(`/vouchers/${encodeURIComponent(raw)}`)));
      expect(responses.map(({ status }) => status)).toEqual(RAW.map(() => 400));
      expect(vouchers.held).toEqual(['voucher:9', 'voucher:-9']);
      expect(acquired).toHaveLength(2);

      vouchers.during = async () => {
        expect(await fixture.lockedKeys()).toEqual(['voucher:9']);
        expect((await server.post('/vouchers/9')).status).toBe(429);
        expect((await server.get('/vouchers?voucherId=9')).status).toBe(429);
      };
      expect((await server.post('/vouchers/9')).status).toBe(201);
    });

    test(`accepts only canonical integers for <query.voucherId:int> on ${platform}, and responds with 400 otherwise`, async () => {
      const { server, vouchers } = await start();
      expect((await server.get('/vouchers?voucherId=9')).json).toEqual({ held: 'voucher:9' });
      const bad = [
        ...RAW.map((raw) => `voucherId=${encodeURIComponent(raw)}`),
        'voucherId[]=1',
        'voucherId[a]=1',
        'voucherId=9&voucherId=9',
        'x[]=1',
        '',
        'voucherId',
      ];
      const responses = await Promise.all(bad.map(async (query) => server.get(`/vouchers?${query}`)));
      expect(responses.map(({ status }) => status)).toEqual(bad.map(() => 400));
      expect(vouchers.held).toEqual(['voucher:9']);
    });

    test(`treats 9 and "9" alike for <body.order.voucherId:int> on ${platform}, and responds with 400 to other forms`, async () => {
      const { server, vouchers } = await start();
      for (const voucherId of [9, '9']) {
        expect((await server.post('/vouchers', { order: { voucherId } })).json).toEqual({ held: 'voucher:9' });
      }
      const bad = [...RAW, 9.5, 1e21, 2 ** 53, [9], { a: 1 }, null, true, [], {}].map((voucherId) => ({
        order: { voucherId },
      }));
      const bodies = [...bad, {}, [], { order: null }, { order: 9 }, { order: '9' }];
      const responses = await Promise.all(bodies.map(async (body) => server.post('/vouchers', body)));
      expect(responses.map(({ status }) => status)).toEqual(bodies.map(() => 400));
      expect(responses.every(({ text }) => text.includes('body.order.voucherId:int'))).toBe(true);
      expect(vouchers.held).toEqual(['voucher:9', 'voucher:9']);
    });

    test(`causes a 400 if the body is missing on ${platform}`, async () => {
      const { server } = await start();
      expect((await server.get('/vouchers', { method: 'POST' })).status).toBe(400);
    });

    test(`uses the raw values of user, params, query and headers on ${platform}`, async () => {
      const { server } = await start();
      const mine = await server.get('/mine/a%3Ab?page=2', { headers: { 'x-user-id': '7' } });
      expect(mine.json).toEqual({ held: 'order:7:a%3Ab:2' });
      expect((await server.get('/tenant', { headers: { 'X-Tenant': 'acme' } })).json).toEqual({ held: 'tenant:acme' });
      expect((await server.get('/tenant')).status).toBe(400);
    });

    test(`causes a 500 if no guard has set the user on ${platform}, because the client is not at fault`, async () => {
      const { server, vouchers } = await start();
      expect((await server.get('/mine/a?page=2')).status).toBe(500);
      expect(vouchers.held).toEqual([]);
      expect(fixture.logs.of('error').join()).toMatch(/VoucherController\.byUser.*<user\.id>.*undefined/);
    });

    test(`is built before the pipes run, so a value that they refuse takes the lock too, on ${platform}`, async () => {
      const { server, acquired } = await start();
      expect((await server.post('/piped/9')).json).toEqual({ voucherId: 9, held: 'voucher:9' });
      expect((await server.post('/piped/nine')).status).toBe(400);
      expect(acquired.map(({ key }) => key)).toEqual(['voucher:9', 'voucher:nine']);
      await fixture.expectNothingLocked();
    });
  }

  test.each([
    ['an unknown request part', 'order:<session.id>', /<session\.id>.*user, params, query, body, headers/],
    ['an empty placeholder', 'order:<>', /@LockedHandler on Bad\.get/],
    ['an unclosed bracket', 'order:<params.id', /@LockedHandler on Bad\.get/],
    ['an unknown type', 'order:<params.id:float>', /Use ":int", ":uuid" or ":lower"/],
    ['null', null as never, /a key template must be a string \(got null/],
    ['an empty list', [] as never, /the list of keys is empty/],
  ])('is rejected when the class is defined: %s', (_what, key, message) => {
    const error = thrownBy(() => {
      class Bad {
        @Get()
        @LockedHandler(key)
        async get(): Promise<void> {}
      }
      return Bad;
    });
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(message);
  });

  test('comes with options that are validated when the class is defined', () => {
    for (const options of [{ ttl: -1 }, { wait: '5 parsecs' as never }, { signal: AbortSignal.abort() } as never]) {
      const error = thrownBy(() => {
        class Bad {
          @LockedHandler('order:<params.id>', options)
          async get(): Promise<void> {}
        }
        return Bad;
      });
      expect(error).toBeInstanceOf(LockArgumentError);
      expect((error as Error).message).toMatch(new RegExp(`@LockedHandler on Bad.get.*"${Object.keys(options)[0]}"`));
    }
  });
});
