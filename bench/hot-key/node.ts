// One node of the shop: a Nest application on Express with one route, `POST /stock/<id>/<guard>`. It sells a piece, in the
// same transaction whatever guards it.
import 'reflect-metadata';
import { Controller, Get, Module, Param, ParseIntPipe, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Locked, RedisLockModule } from 'nestjs-redis-lock';
import type { Competitor } from '../competitors/index.ts';
import { redisSemaphore } from '../competitors/redis-semaphore.ts';
import { redlockUniversal } from '../competitors/redlock-universal.ts';
import { Sales } from './sales.ts';

const { REDIS_URL = '', DATABASE_URL = '', RETRY_MS } = process.env;

/** Sells a piece, and returns how many are left. */
type Sell = (id: number) => Promise<number>;

const sales = new Sales(DATABASE_URL);

/** Begin, end and permits of each transaction, by the clock that all processes of the machine share. */
const held: number[] = [];
const machineMs = () => Number(process.hrtime.bigint()) / 1e6;

async function sell(id: number): Promise<number> {
  const begin = machineMs();
  const left = await sales.sell(id);
  held.push(begin, machineMs(), 1);
  return left;
}

/** The service behind the route, with this library. */
class Shop {
  async sell(id: number): Promise<number> {
    return sell(id);
  }
}
decorate(Shop, 'sell', [Locked('stock:<id>', { wait: '1m' })]);

/**
 * The same with a peer.
 *
 * @param defaultRetryMs its own
 */
async function lockedBy(competitor: Competitor, defaultRetryMs: number): Promise<Sell> {
  const user = await competitor.open(REDIS_URL, { lib: '', retryMs: Number(RETRY_MS ?? defaultRetryMs) });
  return async (id) => {
    const release = await user.acquire(`stock:${id}`);
    try {
      return await sell(id);
    } finally {
      await release();
    }
  };
}

/** One after another within this node, so no other node may sell meanwhile. */
function inTurn(): Sell {
  let last = Promise.resolve(0);
  return (id) => (last = last.then(() => sell(id)));
}

const guards: Record<string, Sell> = {
  own: (id) => app.get(Shop).sell(id),
  'redis-semaphore': await lockedBy(redisSemaphore, 10),
  'redlock-universal': await lockedBy(redlockUniversal, 100),
  'row-lock': (id) => sales.sell(id, 'FOR UPDATE'),
  'one-node': inTurn(),
};

class StockController {
  async sell(id: number, guard: string) {
    return { left: await guards[guard]?.(id) };
  }

  /** What has been held since the last time. */
  held() {
    return held.splice(0);
  }
}
Controller('stock')(StockController);
decorate(StockController, 'sell', [Post(':id/:guard')], [Param('id', ParseIntPipe), Param('guard')]);
decorate(StockController, 'held', [Get('held')]);

class AppModule {}
Module({
  imports: [RedisLockModule.forRoot({ connection: REDIS_URL })],
  controllers: [StockController],
  providers: [Shop],
})(AppModule);

const app = await NestFactory.create(AppModule, { logger: ['warn', 'error'] });
await app.listen(0, '127.0.0.1');
process.stdout.write(`Listening on ${await app.getUrl()}\n`);

/**
 * What the compiler makes of decorators over a method and before its parameters.
 *
 * @param name of the method
 */
function decorate(
  { prototype }: Function,
  name: string,
  decorators: Function[],
  parameters: ParameterDecorator[] = [],
) {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name) as PropertyDescriptor;
  parameters.forEach((decorator, index) => decorator(prototype, name, index));
  for (const decorator of decorators) decorator(prototype, name, descriptor);
  Object.defineProperty(prototype, name, descriptor);
}
