import { expect, test } from '@jest/globals';
import { applyDecorators, Controller, Post, SetMetadata, type Type } from '@nestjs/common';
import { FencedHandler, Idempotent, IdempotentHandler, Locked, LockedHandler } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

// These set the metadata and add the methods as `@TsRest` and `@TsRestHandler` of @ts-rest/nest 3.52 do.
const ROUTE = Symbol('ts-rest-app-route');
const plain = applyDecorators(SetMetadata(ROUTE, { path: '/pay' }), Post('pay'));
const route = applyDecorators(SetMetadata(ROUTE, { routeKey: null }), Post('pay'));
const contractWith =
  (routeKey: string): MethodDecorator =>
  (target, name, { value }: PropertyDescriptor) => {
    const added = (): unknown => undefined;
    for (const key of Reflect.getMetadataKeys(value as object))
      Reflect.defineMetadata(key, Reflect.getMetadata(key, value as object), added);
    Reflect.defineMetadata(ROUTE, { routeKey }, added);
    Reflect.set(target, `${String(name)}_${routeKey}`, added);
  };
const contract = contractWith('pay');

/** @param decorators from top to bottom. */
function payments(...decorators: unknown[]): Type<{ handler: () => Promise<string> }> {
  @Controller()
  class Payments {
    @contractWith('list')
    async handler_admin(): Promise<void> {}

    @applyDecorators(...(decorators.toReversed() as MethodDecorator[]))
    async handler(): Promise<string> {
      return 'work';
    }
  }
  return Payments;
}

describeWithRedis('A ts-rest handler', () => {
  const fixture = NestFixture.use();

  test.each([
    ['@Locked above a route', [Locked('pay'), route]],
    ['@Locked below a route', [route, Locked('pay')]],
    ['@Locked above a contract', [Locked('pay'), contract]],
    ['@Idempotent below a contract', [contract, Idempotent('pay')]],
  ])('fails the startup with %s', async (_, decorators) => {
    await expect(fixture.module({ controllers: [payments(...decorators)] })).rejects.toThrow(
      /on Payments\.handler does nothing.* on the service, or .* below @TsRestHandler\.$/,
    );
  });

  test.each([
    ['@LockedHandler above a route', [LockedHandler('pay'), route]],
    ['@IdempotentHandler above a contract', [IdempotentHandler('pay'), contract]],
    ['@FencedHandler above a contract', [FencedHandler('pay'), contract]],
  ])("can't be defined with %s", (_, decorators) => {
    expect(() => payments(...decorators)).toThrow(/does nothing.* Move it below @TsRestHandler\.$/);
  });

  test.each([
    ['@LockedHandler below a route', [route, LockedHandler('pay')]],
    ['@LockedHandler below a contract', [contract, LockedHandler('pay')]],
    ['@FencedHandler above a route', [FencedHandler('pay'), route]],
    ['@Locked beside @TsRest', [Locked('pay'), plain]],
  ])('starts, and can be called by a test, with %s', async (_, decorators) => {
    const type = payments(...decorators);
    expect(await (await fixture.module({ controllers: [type] })).get(type).handler()).toBe('work');
  });
});
