import { afterAll, beforeAll } from '@jest/globals';
import { TestApp, type TestResponse } from '../../../apps/flash-sale/test/test-app.js';
import { startMariadb, startRedis, type MariadbServer, type RedisServer } from '../../../testkit/servers/index.ts';
import { waitFor } from '../../support/time/wait-for.js';

/** Two nodes that sell by the queued route, with servers of their own. */
export class QueuedSale {
  mariadb!: MariadbServer;
  redis!: RedisServer;
  app!: TestApp;
  other!: TestApp;

  static use(): QueuedSale {
    const sale = new QueuedSale();
    beforeAll(async () => sale.start());
    afterAll(async () => sale.end());
    return sale;
  }

  async books(voucherId: number): Promise<Record<string, unknown>> {
    return (await this.app.get(`/voucher-order/seckill/${voucherId}/books`)).body;
  }

  /** A voucher whose gate is open. */
  async newVoucher(terms?: { stock?: number; begin?: number; end?: number }): Promise<number> {
    const voucherId = await this.app.newVoucher(terms);
    await waitFor(async () => (await this.books(voucherId)).gate === 'open');
    return voucherId;
  }

  buy(voucherId: number, userId: number, node = this.app): Promise<TestResponse> {
    return node.buy(voucherId, '/queued', userId);
  }

  /** The status of an order once it is final. */
  settled(orderId: unknown): Promise<Record<string, unknown>> {
    return waitFor(async () => {
      const { body } = await this.app.get(`/voucher-order/${String(orderId)}`);
      return body.status !== 'reserved' && body;
    });
  }

  /** All that the stream of an order says. */
  async follow(orderId: unknown): Promise<string> {
    return (await fetch(`${await this.app.app.getUrl()}/voucher-order/${String(orderId)}/events`)).text();
  }

  private async start(): Promise<void> {
    [this.mariadb, this.redis] = await Promise.all([
      startMariadb(),
      startRedis({ args: ['--appendonly', 'yes', '--appendfsync', 'always'] }),
    ]);
    this.app = await TestApp.start(this.mariadb.url, 'sale', { REDIS_URL: this.redis.url });
    this.other = await TestApp.start(this.mariadb.url, 'sale', { REDIS_URL: this.redis.url });
  }

  private async end(): Promise<void> {
    await this.other?.close();
    await this.app?.close();
    await Promise.all([this.mariadb?.stop(), this.redis?.stop()]);
  }
}
