import { describe, expect, test } from '@jest/globals';
import type { NestInterceptor, Type } from '@nestjs/common';
import { NestFixture, PLATFORMS, type ServerSetup } from '../../nest/support/nest-fixture.js';
import type { TestServer } from '../../nest/support/test-server.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { sections } from '../markdown.js';
import { readPage } from '../pages.js';
import { compile, temporaryFolder } from '../run.js';
import { Race, twoNodes } from './race.js';
import { blockOf, importRecipe } from './recipe.js';

const PAGE = 'docs/idempotency-reference.md';

describeWithRedis("The guide's payment route", () => {
  const fixture = NestFixture.use();
  const race = new Race(fixture);

  /** Starts two nodes. A response has the number of its charge. */
  async function start(setup: ServerSetup, decorator?: string) {
    const keys: string[] = [];
    async function charge(amount: number, key: string): Promise<object> {
      const number = keys.push(key);
      await race.slowWork();
      return { number, amount };
    }
    const { PaymentsController } = await importRecipe<{ PaymentsController: Type }>(
      'docs/idempotent.md',
      'class PaymentsController',
      { given: { charge }, ...(decorator && { replace: [/@IdempotentHandler\(.*/, decorator] }) },
    );
    const [one, other] = await twoNodes(async () =>
      fixture.server({
        ...setup,
        controllers: [PaymentsController],
        configure(app) {
          app.useGlobalGuards({
            canActivate: (context) => Boolean(Object.assign(context.switchToHttp().getRequest(), { user: { id: 7 } })),
          });
          setup.configure?.(app);
        },
      }),
    );
    return { one, other, keys };
  }

  const pay = async (node: TestServer, headers: Record<string, string> = { 'Idempotency-Key': 'k1' }) =>
    node.post('/payments', { amount: 5 }, headers);

  describe.each(PLATFORMS)('on %s', (platform) => {
    describe('with the middleware for another header', () => {
      async function startCopying() {
        const { copyKey } = await importRecipe<{ copyKey: unknown }>(PAGE, 'function copyKey');
        return start({ platform, configure: (app) => app.use(copyKey) });
      }

      test('charges once for retries on two nodes, with either header', async () => {
        const { one, other, keys } = await startCopying();
        const retry = await race.repeat([one, other], async (node) => pay(node, { 'X-Idempotency-Key': 'k1' }));
        const replay = { status: 201, json: { number: 1 } };
        expect([retry, await pay(one), keys]).toMatchObject([replay, replay, ['7:k1']]);
      });

      test('prefers Idempotency-Key', async () => {
        const { one, keys } = await startCopying();
        await pay(one, { 'Idempotency-Key': 'k1', 'X-Idempotency-Key': 'k2' });
        expect(keys).toEqual(['7:k1']);
      });

      test.each<Record<string, string>>([{}, { 'X-Idempotency-Key': '' }])(
        'refuses a request with the headers %j',
        async (headers) => {
          const { one, keys } = await startCopying();
          expect(await pay(one, headers)).toMatchObject({ status: 400, json: { error: 'IDEMPOTENCY_KEY_MISSING' } });
          expect(keys).toEqual([]);
        },
      );
    });

    describe('whose handler hangs', () => {
      const inFlight = { status: 409, json: { error: 'IDEMPOTENCY_KEY_IN_FLIGHT' } };

      test("refuses retries even after an interceptor's timeout", async () => {
        const { timeLimit } = await importRecipe<{ timeLimit: NestInterceptor }>(PAGE, 'const timeLimit', {
          replace: ['10_000', '2_000'],
        });
        const { one, other, keys } = await start({
          platform,
          configure: (app) => app.useGlobalInterceptors(timeLimit),
        });
        const first = deferred<unknown>();
        const finish = await race.pause(async () => first.resolve(await pay(one)));
        expect([await first.promise, await pay(other), keys]).toMatchObject([{ status: 408 }, inFlight, ['7:k1']]);
        await finish();
      });

      test('runs again after maxHold, beside the first run, whose response is not stored', async () => {
        const section = sections(readPage(PAGE)).get('A handler never finishes') ?? '';
        const [, decorator = ''] = /`(@IdempotentHandler\(.+?\))`/.exec(section) ?? [];
        const { one, other, keys } = await start({ platform }, decorator.replace("'2m'", "'3s'"));
        const finish = await race.pause(async () => pay(one));
        expect(await pay(other)).toMatchObject(inFlight);
        await waitFor(async () => (await fixture.lockedKeys()).length === 0, { what: 'maxHold has ended' });

        const second = { status: 201, json: { number: 2 } };
        expect([await pay(other), keys]).toMatchObject([second, ['7:k1', '7:k1']]);
        expect(await finish()).toMatchObject({ status: 500 });
        expect(await pay(one)).toMatchObject(second);
      });
    });
  });
});

describeWithRedis('The route that responds before its work', () => {
  const event = { id: 'e1', pageId: 3 };

  describe('with work that fails', () => {
    const fixture = NestFixture.use();

    test.each([
      [event, 'The renderer is down'],
      [{ pageId: 3 }, 'event.id'],
    ])('acknowledges %j, and logs the error', async (body, message) => {
      const { PreviewsController } = await importRecipe<{ PreviewsController: Type }>(
        PAGE,
        'class PreviewsController',
        {
          given: { refreshPreview: async () => Promise.reject(new Error('The renderer is down')) },
        },
      );
      const node = await fixture.server({ controllers: [PreviewsController] });
      expect(await node.post('/webhooks/pages', body)).toMatchObject({ status: 200 });
      expect(await waitFor(() => fixture.logs.of('error')[0])).toContain(message);
    });
  });

  describe('with a duplicate that outwaits `wait`', () => {
    const fixture = LockFixture.use();
    const code = blockOf(PAGE, 'class PreviewsController');

    /** Starts a process with this controller, and sends it a duplicate during the first call's work. */
    async function sendTwice(controller: string) {
      await using folder = await temporaryFolder();
      const block = await folder.write('block.js', compile(controller));
      const node = fixture.process(new URL('early-response.mjs', import.meta.url), { block });
      const { url } = await node.waitForEvent('listening');
      const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(event) };
      const deliver = async () => (await fetch(`${String(url)}/webhooks/pages`, request)).status;
      expect(await deliver()).toBe(200);
      await node.waitForEvent('working');
      expect(await deliver()).toBe(200);
      return { node, deliver };
    }

    test('logs the timeout, and goes on serving', async () => {
      const { node, deliver } = await sendTwice(code);
      expect(await node.waitForEvent('logged')).toMatchObject({ error: expect.stringContaining('LockTimeoutError') });
      expect(await deliver()).toBe(200);
      expect(node.events.filter((each) => each.event === 'working')).toHaveLength(1);
    });

    test('ends the process without its catch', async () => {
      const { node } = await sendTwice(code.replace(/\.catch\(.*\)/, ''));
      expect(await node.exit()).toEqual({ code: 1, signal: null });
      expect(node.errors).toContain('LockTimeoutError');
    });
  });
});
