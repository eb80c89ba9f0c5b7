import { expect, test } from '@jest/globals';
import { Body, Controller, Headers, Param, Post, type Type } from '@nestjs/common';
import { currentLock, FencedHandler, Idempotent, IdempotentHandler, Locked, LockedHandler } from 'nestjs-redis-lock';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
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
  ])('in @%s(%p) fails the startup, and suggests %p', async (decorator, template, ours) => {
    const parent = orders(decorator, template);
    @Controller('shops/:shopId')
    class Child extends parent {}
    const { message } = (await rejection(fixture.module({ controllers: [Child] }))) as Error;
    expect(message).toContain(`Write '${ours}'.`);
    expect(message).toContain(`@${decorator} on Orders.pay: "${template}"`);
  });

  test('is found for a property of a destructured parameter too', async () => {
    class Stock {
      @Locked('stock:{sku}')
      async take({ sku }: { sku: string }): Promise<string> {
        return sku;
      }
    }
    await expect(fixture.module({ providers: [Stock] })).rejects.toThrow("Write 'stock:<0.sku>'.");
  });

  test('can be kept as a hash tag with the key function that the error offers', async () => {
    class Imports {
      @Locked(() => '{id}:import')
      async run(id: number): Promise<string> {
        return `${id} under ${currentLock().key}`;
      }
    }
    const refused = fixture.module({ controllers: [orders('Locked', '{id}:import')] });
    await expect(refused).rejects.toThrow("write () => '{id}:import'.");
    const imports = (await fixture.module({ providers: [Imports] })).get(Imports);
    expect([await imports.run(7), fixture.logs.of('warn')]).toEqual(['7 under {id}:import', []]);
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
