import { expect, jest, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import type { RequestHandler } from 'express';
import session from 'express-session';
import { currentLock, type Duration } from 'nestjs-redis-lock';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import type { TestServer } from '../../nest/support/test-server.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { Race, twoNodes } from './race.js';
import { importRecipe } from './recipe.js';

const signIn: RequestHandler = (request, _response, next) => {
  Object.assign(request, { user: { id: 7 } });
  next();
};

const fillCart: RequestHandler = (request, response) => {
  Object.assign(request.session, { cartId: 'c1' });
  response.end();
};

function holdsLock(): boolean {
  try {
    return currentLock().key === 'session:7';
  } catch {
    return false;
  }
}

describeWithRedis("The manual's checkout with express-session", () => {
  const fixture = NestFixture.use();
  const race = new Race(fixture);

  /** Starts two nodes that share a session with an unpaid cart. */
  async function openShop(wait: Duration = '1m') {
    const payCart = jest.fn<(...args: unknown[]) => Promise<void>>(race.slowWork);
    const { CartController } = await importRecipe<{ CartController: Type }>(
      'docs/entry-points.md',
      'class CartController',
      { given: { payCart } },
    );
    const store = new session.MemoryStore();
    const sessions = session({ store, secret: 'test', resave: false, saveUninitialized: false });
    const [one, other] = await twoNodes(async () =>
      fixture.server({
        controllers: [CartController],
        lock: { wait, warnings: { misuse: 'throw' } },
        configure: (app) => app.use(sessions, signIn).use('/fill', fillCart),
      }),
    );
    const cookie = (await one.post('/fill')).headers.get('set-cookie')?.split(';')[0] ?? '';
    const saves: string[] = [];
    const save = store.set.bind(store);
    store.set = (...args) => {
      saves.push(holdsLock() ? 'locked' : 'unlocked');
      save(...args);
    };
    const checkout = async (node: TestServer) => node.post('/cart/checkout', {}, { cookie });
    return { one, other, store, saves, payCart, checkout };
  }

  test('pays once for a double click on two nodes, and saves only under the lock', async () => {
    const { one, other, saves, payCart, checkout } = await openShop();
    expect(await race.repeat([one, other], checkout)).toMatchObject({ text: 'empty' });
    expect(payCart).toHaveBeenCalledTimes(1);
    expect(new Set(saves)).toEqual(new Set(['locked']));
  });

  test('keeps the cart after a failed payment, and retries with the same idempotency key', async () => {
    const { one, other, payCart, checkout } = await openShop();
    payCart.mockRejectedValueOnce(new Error('The bank is down'));
    expect([await checkout(one), await checkout(other)]).toMatchObject([{ status: 500 }, { text: 'paid' }]);
    const payment = ['c1', { idempotencyKey: 'c1' }];
    expect(payCart.mock.calls).toEqual([payment, payment]);
  });

  test("doesn't save the old cart of a click that is refused during a slow payment", async () => {
    const { one, other, saves, checkout } = await openShop(0);
    const finish = await race.pause(async () => checkout(one));
    const refused = await checkout(other);
    expect([refused, await finish()]).toMatchObject([{ status: 429 }, { text: 'paid' }]);
    expect(saves).toEqual(['locked']);
  });

  test('neither pays nor restores the session if the user signs out while the click waits', async () => {
    const { one, store, saves, payCart, checkout } = await openShop();
    const elsewhere = await fixture.lockElsewhere('session:7');
    const { requested } = await fixture.watchRequests('session:7');
    const response = checkout(one);
    await requested();
    store.clear();
    await elsewhere.release();
    expect(await response).toMatchObject({ status: 500 });
    expect(payCart).not.toHaveBeenCalled();
    expect(saves).toEqual([]);
  });
});
