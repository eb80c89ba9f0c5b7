import { expect, test } from '@jest/globals';
import { Body, Controller, Headers, Param, Post, type Type } from '@nestjs/common';
import { FencedHandler, Idempotent, IdempotentHandler, Locked, LockedHandler } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

const DECORATORS = { Locked, Idempotent, LockedHandler, IdempotentHandler, FencedHandler };

type Row = [decorator: keyof typeof DECORATORS, template: string, ours: string];

/** Hides the parameters, as transaction decorators do. */
const wrapped: MethodDecorator = (_, __, descriptor: PropertyDescriptor) => {
  descriptor.value = new Proxy(descriptor.value as object, {});
};

function orders(decorator: Row[0], template: string): Type {
  const decorate = (DECORATORS[decorator] as (key: string) => MethodDecorator)(template);
  @Controller('shops/:shopId')
  class Orders {
    @Post(':id')
    @wrapped
    @decorate
    async pay(@Param('id') id: string, @Body() dto: object, @Headers('X-Tenant') tenant: string): Promise<unknown> {
      return [id, dto, tenant];
    }
  }
  return Orders;
}

describeWithRedis("A placeholder in another library's syntax", () => {
  const fixture = NestFixture.use();

  test.each<Row>([
    ['Locked', 'order:{id}', 'order:<id>'],
    ['Locked', 'order:{1.sku}', 'order:<dto.sku>'],
    ['Idempotent', 'order:#dto.sku', 'order:<dto.sku>'],
    ['LockedHandler', 'order:{shopId}:{id}', 'order:<params.shopId>:<params.id>'],
    ['LockedHandler', 'order:{tenant}:${dto.sku}', 'order:<headers.x-tenant>:<body.sku>'],
    ['IdempotentHandler', 'pay:{req.user.id}', 'pay:<user.id>'],
    ['FencedHandler', 'orders/:id', 'orders/<params.id>'],
  ])('in @%s(%p) causes one warning that suggests %p', async (decorator, template, ours) => {
    const parent = orders(decorator, template);
    @Controller('shops/:shopId')
    class Child extends parent {}
    await fixture.module({ controllers: [parent, Child] });
    expect(fixture.logs.of('warn')).toEqual([expect.stringContaining(`Write '${ours}'.`)]);
    expect(fixture.logs.of('warn')[0]).toContain(`[PLACEHOLDER_SYNTAX] @${decorator} on Orders.pay: "${template}"`);
  });

  test('causes a warning for a property of a destructured parameter too', async () => {
    class Stock {
      @Locked('stock:{sku}')
      async take({ sku }: { sku: string }): Promise<string> {
        return sku;
      }
    }
    await fixture.module({ providers: [Stock] });
    expect(fixture.logs.of('warn')).toEqual([expect.stringContaining("Write 'stock:<0.sku>'.")]);
  });

  test.each<[Row[0], string]>([
    ['Locked', '{shop}:order:<id>'],
    ['Locked', '{<id>}:order'],
    ['Locked', '{dto}:<1.sku>'],
    ['LockedHandler', '{user}:<params.id>'],
    ['LockedHandler', '{data}:{id}:<params.id>'],
  ])('is not confused with the hash tag in @%s(%p)', async (decorator, template) => {
    await fixture.module({ controllers: [orders(decorator, template)] });
    expect(fixture.logs.of('warn')).toEqual([]);
  });
});
