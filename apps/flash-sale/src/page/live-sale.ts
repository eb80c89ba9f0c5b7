import { Injectable, type MessageEvent } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { exhaustMap, map, merge, Observable, share, timer } from 'rxjs';
import { Repository } from 'typeorm';
import { OpenStreams } from '../http/open-streams.js';
import { AppConfig } from '../config/app-config.js';
import { ServerWatch } from '../outage/server-watch.js';
import { BooksService } from '../queued/books.service.js';
import { SaleRedis } from '../queued/sale-redis.js';
import { SeckillVoucher } from '../seckill/seckill-voucher.entity.js';
import { DemoControl } from './demo-control.js';
import type { SaleReport } from './reports.js';

const POLL_INTERVAL_MS = 500;

@Injectable()
export class LiveSale {
  /** One stream for all viewers. It polls only while there is a viewer. */
  readonly events: Observable<MessageEvent>;

  constructor(
    @InjectRepository(SeckillVoucher) private readonly vouchers: Repository<SeckillVoucher>,
    private readonly books: BooksService,
    private readonly redis: SaleRedis,
    private readonly config: AppConfig,
    private readonly watch: ServerWatch,
    private readonly demo: DemoControl,
    streams: OpenStreams,
  ) {
    const sale = timer(0, POLL_INTERVAL_MS).pipe(
      exhaustMap(() => this.readSale()),
      map((data) => ({ type: 'sale', data })),
    );
    this.events = merge(sale, this.subscribeToNodes()).pipe(share(), streams.untilShutdown());
  }

  /** Streams the reports of all nodes. A subscribed connection can't send commands, so this opens its own. */
  private subscribeToNodes(): Observable<MessageEvent> {
    return new Observable((viewers) => {
      const redis = this.redis.client.duplicate();
      redis.on('error', () => undefined); // the first connection logs it
      redis.on('ready', () => void redis.subscribe(this.redis.key('nodes')).catch(() => undefined));
      redis.on('message', (_, data) => viewers.next({ type: 'node', data }));
      return () => redis.disconnect();
    });
  }

  private async readSale(): Promise<SaleReport> {
    const { NODE_NAME: node, DEMO_CONTROL_URL } = this.config;
    const report = { node, buttons: DEMO_CONTROL_URL !== undefined, news: await this.demo.readNews() };
    try {
      const sale = await this.watch.read('The database', () => this.readNewest());
      const hasRedis = sale.books ? 'gate' in sale.books : !this.watch.isDown('Redis');
      return { ...report, ...sale, away: hasRedis ? undefined : ['Redis'] };
    } catch {
      return { ...report, away: this.watch.isDown('Redis') ? ['Redis', 'The database'] : ['The database'] };
    }
  }

  private async readNewest(): Promise<Pick<SaleReport, 'books' | 'beginsAt' | 'endedAt'>> {
    const [newest] = await this.vouchers.find({ order: { id: 'DESC' }, take: 1 });
    if (!newest) return {};
    const books = await this.watch
      .read('Redis', () => this.books.read(newest.id))
      .catch(() => this.books.readFromDatabase(newest.id));
    const now = new Date();
    const beginsAt = now < newest.begin ? newest.begin.getTime() : undefined;
    const endedAt = now >= newest.end ? newest.end.getTime() : undefined;
    return { books, beginsAt, endedAt };
  }
}
