import { describe, expect, jest, test } from '@jest/globals';
import { GatewayTimeoutException, type Type } from '@nestjs/common';
import { lockKey } from 'nestjs-redis-lock';
import { NestFixture, PLATFORMS, type Platform } from '../../nest/support/nest-fixture.js';
import type { TestServer } from '../../nest/support/test-server.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { sections, tableRows } from '../markdown.js';
import { readPage } from '../pages.js';
import { twoNodes } from './race.js';
import { blockOf, importCode, importRecipe } from './recipe.js';

const PAGE = 'docs/idempotency-reference.md';

type Edit = [placeholder: string | RegExp, code: string];

const SHORT_LIMIT: Edit = ['10_000', '1_000'];
const SHORT_LIMIT_ON_METHOD: Edit = [/10_000(.*)(@UseInterceptors\(timeLimit\))(.*@Post\(\))/s, '1_000$1$3 $2'];
const SCOPE_FUNCTION: Edit = [/'payments:<.*>'/, '({ user }) => lockKey`payments:${user.tenantId}:${user.id}`'];

/** The guide's controller with the tenant in its scope and its provider's key, and the reference's time limit. */
const TIMED_ROUTE = [
  "import { UseInterceptors } from '@nestjs/common';",
  blockOf(PAGE, 'const timeLimit'),
  blockOf('docs/idempotent.md', 'class PaymentsController')
    .replace('export class', '@UseInterceptors(timeLimit) $&')
    .replace('<user.id>', '<user.tenantId>:$&')
    .replace('${user.id}', '${user.tenantId}:$&'),
].join('\n');

const pay = async (node: TestServer, headers = {}) =>
  node.post('/payments', { amount: 10 }, { tenant: '3', 'idempotency-key': 'k1', ...headers });

describeWithRedis('The idempotency reference', () => {
  const fixture = NestFixture.use();
  const unlocked = async () => waitFor(async () => (await fixture.redis.keys(`${fixture.prefix}:{*}`)).length === 0);

  /** Starts the route on two nodes. Its provider doesn't answer until `answer()`, and charges for every call. */
  async function start(platform: Platform, replace?: Edit) {
    const [charged, answered] = [[] as string[], deferred()];
    const charge = async (amount: number, key: string) => {
      const id = `charge ${charged.push(key)}`;
      await answered.promise;
      return { id, amount };
    };
    const code = replace ? TIMED_ROUTE.replace(...replace) : TIMED_ROUTE;
    if (replace && code === TIMED_ROUTE) throw new Error(`The route has no ${String(replace[0])}`);
    const { PaymentsController } = await importCode<{ PaymentsController: Type }>(code, { charge, lockKey });
    return { nodes: await serve(platform, PaymentsController), charged, answer: () => answered.resolve() };
  }

  /** Starts a controller on two nodes, behind a guard that sets the user. */
  async function serve(platform: Platform, controller: Type) {
    return twoNodes(async () =>
      fixture.server({
        controllers: [controller],
        platform,
        configure: (app) =>
          app.useGlobalGuards({
            canActivate: (context) => {
              const request = context.switchToHttp().getRequest<{ headers: Record<string, string> }>();
              Object.assign(request, { user: { tenantId: request.headers['tenant'], id: 7 } });
              return true;
            },
          }),
      }),
    );
  }

  describe.each(PLATFORMS)('has a payment route on %s', (platform) => {
    test('that charges once for each tenant, although it times out and is retried on another node', async () => {
      const {
        nodes: [one, other],
        charged,
        answer,
      } = await start(platform, SHORT_LIMIT);
      expect((await pay(one)).status).toBe(408);
      const early = await pay(other);
      expect([early.status, early.headers.has('retry-after')]).toEqual([409, true]);
      answer();
      await unlocked();
      for (const node of [other, one]) expect(await pay(node)).toMatchObject({ status: 201, json: { id: 'charge 1' } });
      expect(await pay(one, { tenant: '4' })).toMatchObject({ status: 201, json: { id: 'charge 2' } });
      expect(charged).toEqual(['3:7:k1', '4:7:k1']);
    });

    test('that gives its provider one key, however a retry spells the header', async () => {
      const charge = jest.fn<(amount: number, key: string) => Promise<never>>(async () => {
        throw new GatewayTimeoutException('The provider has charged, but its reply was lost');
      });
      const recipe = await importRecipe<{ PaymentsController: Type }>(
        'docs/idempotent.md',
        'class PaymentsController',
        {
          given: { charge },
        },
      );
      const [one, other] = await serve(platform, recipe.PaymentsController);
      for (const [node, header] of [
        [one, 'k1'],
        [other, '"k1"'],
        [one, 'k1, k1'],
      ] as const) {
        expect((await pay(node, { 'idempotency-key': header })).status).toBe(504);
        await unlocked();
      }
      expect(charge.mock.calls.map(([, given]) => given)).toEqual(['7:k1', '7:k1', '7:k1']);
    });

    test('that gives retries a 409 if its interceptor moves above @IdempotentHandler', async () => {
      const { nodes, charged, answer } = await start(platform, SHORT_LIMIT_ON_METHOD);
      expect((await pay(nodes[0])).status).toBe(408);
      answer();
      await unlocked();
      expect(await pay(nodes[1])).toMatchObject({ status: 409, json: { error: 'IDEMPOTENCY_OUTCOME_UNKNOWN' } });
      expect(charged).toEqual(['3:7:k1']);
    });
  });

  describe('names the keys that forget a result', () => {
    const [ofMethod = '', ofTemplate = '', ofFunction = ''] = tableRows(
      sections(readPage(PAGE)).get('Forgetting a result') ?? '',
    ).map(([, , key = '']) => key.replaceAll('`', ''));

    /** Makes a call twice, deletes the keys, and makes it twice again. */
    async function callAroundDeleting(keys: string[], call: () => Promise<unknown>): Promise<void> {
      const callTwice = async () => call().then(unlocked).then(call);
      await callTwice();
      expect(await fixture.redis.del(keys.map((key) => key.replace('lock', fixture.prefix)))).toBe(keys.length);
      await callTwice();
    }

    test('in its command', () => {
      expect(blockOf(PAGE, 'redis-cli')).toContain(`DEL '${ofTemplate}'`);
    });

    test('of a method', async () => {
      const ship = jest.fn();
      const { Payments } = await importRecipe<{ Payments: Type<{ onPaid(event: object): Promise<void> }> }>(
        'docs/idempotent.md',
        'class WebhooksController',
        { given: { ship }, replace: ['console.log', 'ship'] },
      );
      const payments = (await fixture.module({ providers: [Payments] })).get(Payments);
      await callAroundDeleting([ofMethod], async () => payments.onPaid({ id: 'evt:1' }));
      expect(ship).toHaveBeenCalledTimes(2);
    });

    test.each<{ name: string; header: string; keys: string[]; edit?: Edit }>([
      { name: 'a template', header: 'k1', keys: [ofTemplate] },
      { name: 'a scope function', header: 'k1', keys: [ofFunction], edit: SCOPE_FUNCTION },
      { name: 'special characters', header: '%:{}-', keys: [ofTemplate.replace('k1', '%25%3A%7B%7D-')] },
      { name: 'a quoted header', header: '"k1"', keys: [ofTemplate] },
    ])('of a route with $name', async ({ header, keys, edit }) => {
      const { nodes, charged, answer } = await start('express', edit);
      answer();
      await callAroundDeleting(keys, async () => pay(nodes[0], { 'idempotency-key': header }));
      expect(charged).toHaveLength(2);
    });
  });
});
