import { expect, jest, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { Idempotent } from 'nestjs-redis-lock';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeWithRedis } from '../../support/redis.js';
import { sections } from '../markdown.js';
import { readPage } from '../pages.js';

/** Replaces the placeholder with the one that the upgrade step gives, or deletes it if the step gives none. */
function followStep(template: string): string {
  const steps = sections(readPage('docs/upgrading.md')).get('From `1.0.3`') ?? '';
  const advice = /To keep the old key instead, .*?\.(?: |$)/.exec(steps.replaceAll(/\s+/g, ' '))?.[0];
  if (!advice) throw new Error("The steps don't say how to keep the old key");
  return template.replace('<args.tenant?>', /`(<.+?>)`/.exec(advice)?.[1] ?? '');
}

function Traced(_target: object, _name: string, descriptor: PropertyDescriptor): void {
  const method = descriptor.value as (...args: unknown[]) => unknown;
  descriptor.value = function (this: unknown, ...args: unknown[]): unknown {
    return method.apply(this, args);
  };
}

describeWithRedis('The upgrade step that keeps a key of 1.0.3', () => {
  const fixture = NestFixture.use();

  // Each key is what 1.0.3 made of its template, for the call below.
  test.each([
    ['pay:<args.tenant?>:<0.id>', 'pay::3f2a-77c1_b'],
    ['pay-<args.tenant?>-<0.id>', 'pay--3f2a%2D77c1_b'],
    ['pay:<0.id>_<args.tenant?>', 'pay:3f2a-77c1%5Fb_'],
  ])("doesn't repeat a payment that was stored under %s", async (template, oldKey) => {
    const charge = jest.fn((id: string) => `charged ${id} again`);
    @Injectable()
    class Payments {
      @Idempotent(followStep(template))
      @Traced
      async pay(args: { tenant: string; id: string }): Promise<string> {
        return charge(args.id);
      }
    }
    await fixture.client().idempotent(oldKey, async () => 'first');
    const payments = (await fixture.module({ providers: [Payments] })).get(Payments);

    expect(await payments.pay({ tenant: 'acme', id: '3f2a-77c1_b' })).toBe('first');
    expect(charge).not.toHaveBeenCalled();
  });
});
