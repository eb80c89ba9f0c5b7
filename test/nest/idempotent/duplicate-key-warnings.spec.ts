import { expect, test } from '@jest/globals';
import { Idempotent, LockDefaults, Locked } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

class Orders {
  @Idempotent('order:<id>')
  async charge(id: number): Promise<number> {
    return id;
  }

  @Locked('order:<0>')
  async edit(id: number): Promise<number> {
    return id;
  }
}

class RushOrders extends Orders {}

class Refunds {
  @Idempotent('order:<orderId:int>')
  async refund(orderId: number): Promise<number> {
    return orderId;
  }
}

@LockDefaults({ namespace: 'refunds' })
class SeparateRefunds extends Refunds {}

describeWithRedis('The warning about a shared @Idempotent key', () => {
  const fixture = NestFixture.use();
  const warnings = (): string[] => fixture.logs.of('warn').filter((line) => line.includes('@Idempotent'));

  test('fails the startup, and names both methods', async () => {
    await expect(fixture.module({ providers: [Orders, Refunds] })).rejects.toThrow(
      'Orders.charge and Refunds.refund share',
    );
  });

  test('ignores subclasses, other namespaces and plain locks', async () => {
    await fixture.module({ providers: [Orders, RushOrders, SeparateRefunds] });
    expect(warnings()).toEqual([]);
  });
});
