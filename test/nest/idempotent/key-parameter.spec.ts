import { describe, expect, test } from '@jest/globals';
import { Controller, Post } from '@nestjs/common';
import { ROUTE_ARGS_METADATA } from '@nestjs/common/constants.js';
import { ExternalContextCreator } from '@nestjs/core';
import { IdempotencyKey, IdempotentHandler } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

@Controller()
class Payments {
  @Post('required')
  @IdempotentHandler('payments')
  required(@IdempotencyKey() key: string): object {
    return { key };
  }

  @Post('optional')
  @IdempotentHandler('payments', { required: false })
  optional(@IdempotencyKey() key?: string): object {
    return { key };
  }

  @Post('plain')
  plain(@IdempotencyKey() key?: string): object {
    return { key };
  }
}

describeWithRedis('@IdempotencyKey', () => {
  const fixture = NestFixture.use();

  test("says that it needs HTTP, and doesn't take a message's payload for a request", async () => {
    const app = await fixture.module({ controllers: [Payments] });
    const [creator, payments] = [app.get(ExternalContextCreator), app.get(Payments)];
    const factory = { exchangeKeyForValue: () => undefined };
    const method: () => object = Reflect.get(payments, 'plain');
    const handle = creator.create(
      payments,
      method,
      'plain',
      ROUTE_ARGS_METADATA,
      factory,
      undefined,
      undefined,
      {},
      'rpc',
    );
    await expect(handle({ headers: {} })).rejects.toThrow('@IdempotencyKey on Payments.plain: it needs an HTTP route');
  });

  describe.each(PLATFORMS)('on %s', (platform) => {
    async function post(path: string, header?: string): Promise<[number, unknown]> {
      const server = await fixture.server({ platform, controllers: [Payments] });
      const headers: Record<string, string> = header === undefined ? {} : { 'idempotency-key': header };
      const { status, text } = await server.get(path, { method: 'POST', headers });
      return [status, JSON.parse(text)];
    }

    test.each([
      ['k1', 'k1'],
      ['"k1"', 'k1'],
      ['k1, "k1"', 'k1'],
      ['"k1";p=1', 'k1'],
      ['"k1,a"', 'k1,a'],
    ])('reads %s as %s', async (header, key) => {
      expect(await post('/required', header)).toEqual([201, { key }]);
    });

    test('is undefined for a request that may have no key', async () => {
      expect(await post('/optional')).toEqual([201, {}]);
    });

    test('refuses two different keys, even without @IdempotentHandler', async () => {
      expect(await post('/plain', 'k1, k2')).toMatchObject([400, { error: 'IDEMPOTENCY_KEY_INVALID' }]);
    });
  });
});
