import { Injectable, type MessageEvent } from '@nestjs/common';
import { exhaustMap, finalize, map, merge, Observable, share, timer } from 'rxjs';
import { OpenStreams } from '../http/open-streams.js';
import { AppConfig } from '../config/app-config.js';
import { withTimeLimit } from '../outage/time-limit.js';
import { BooksService, type StoredSale } from '../queued/books.service.js';
import { SaleRedis } from '../queued/sale-redis.js';
import { DemoControl } from './demo-control.js';
import type { SaleReport } from './reports.js';
import { ShownSale } from './shown-sale.js';

const POLL_INTERVAL_MS = 500;

@Injectable()
export class LiveSale {
  /** One stream for all viewers. It polls only while there is a viewer. */
  readonly events: Observable<MessageEvent>;
  private pendingQuery?: Promise<StoredSale | undefined>;
  /** Whether Redis has closed the connection since the last report. A restart can be over between two polls. */
  private hasLostRedis = false;

  constructor(
    private readonly shown: ShownSale,
    private readonly books: BooksService,
    private readonly redis: SaleRedis,
    private readonly config: AppConfig,
    private readonly demo: DemoControl,
    streams: OpenStreams,
  ) {
    const sale = timer(0, POLL_INTERVAL_MS).pipe(
      exhaustMap(() => this.readSale()),
      map((data) => ({ type: 'sale', data })),
      // The query may hang on a dead connection, which the next viewer must not wait for.
      finalize(() => (this.pendingQuery = undefined)),
    );
    this.events = merge(sale, this.subscribeToNodes()).pipe(share(), streams.untilShutdown());
  }

  /** Streams the reports of all nodes. A subscribed connection can't send commands, so this opens its own. */
  private subscribeToNodes(): Observable<MessageEvent> {
    return new Observable((viewers) => {
      this.hasLostRedis = false;
      const redis = this.redis.client.duplicate();
      redis.on('error', () => undefined); // the first connection logs it
      redis.on('ready', () => void redis.subscribe(this.redis.key('nodes')).catch(() => undefined));
      redis.on('message', (_, data) => viewers.next({ type: 'node', data }));
      redis.on('close', () => (this.hasLostRedis ||= !viewers.closed));
      return () => redis.disconnect();
    });
  }

  private async readSale(): Promise<SaleReport> {
    const { NODE_NAME: node, DEMO_CONTROL_URL, ADMIN_PASSWORD } = this.config;
    const demo = await this.demo.readState();
    const report = { node, buttons: DEMO_CONTROL_URL !== undefined, hasPassword: Boolean(ADMIN_PASSWORD), ...demo };
    // Asks both servers at once, because the page takes 5 s of silence for the loss of its node.
    const [pong, sale] = await Promise.all([
      withTimeLimit(this.redis.client.ping()).catch(() => undefined),
      this.readShown().catch(() => undefined),
    ]);
    const hasRedis = !this.hasLostRedis && (sale?.books ? 'gate' in sale.books : pong !== undefined);
    this.hasLostRedis = false;
    if (!sale) return { ...report, away: hasRedis ? ['The database'] : ['Redis', 'The database'] };
    return { ...report, ...sale, away: hasRedis ? undefined : ['Redis'] };
  }

  private async readShown(): Promise<Pick<SaleReport, 'books' | 'beginsAt' | 'endedAt'>> {
    // A query keeps its connection after the time limit, so a new one for each poll would fill the pool.
    const query = (this.pendingQuery ??= this.shown.query());
    await withTimeLimit(Promise.allSettled([query]));
    this.pendingQuery = undefined;
    const sale = await query;
    if (!sale) return {};
    const books = await this.books.addGateIfAvailable(sale);
    const { begin, end } = sale.voucher;
    const now = new Date();
    const beginsAt = now < begin ? begin.getTime() : undefined;
    const endedAt = now >= end ? end.getTime() : undefined;
    return { books, beginsAt, endedAt };
  }
}
