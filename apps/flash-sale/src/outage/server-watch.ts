import { Injectable, Logger, type OnApplicationBootstrap, type OnApplicationShutdown } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { Redis } from 'ioredis';
import { catchError, defer, filter, firstValueFrom, map, Subject, takeUntil } from 'rxjs';
import type { Observable, ObservableInput } from 'rxjs';
import { DataSource } from 'typeorm';
import { failedServer } from './failed-server.js';
import { OutageException, type Server } from './outage.exception.js';

const PING_INTERVAL_MS = 500;
/** A server is down after this many pings without an answer. A timeout would blame it for a pause of this process. */
const MAX_UNANSWERED = 5;

/**
 * Pings Redis and the database, to tell an outage from slow work. A time limit on requests couldn't: they may rightly
 * wait for a lock or a row.
 */
@Injectable()
export class ServerWatch implements OnApplicationBootstrap, OnApplicationShutdown {
  private readonly logger = new Logger(ServerWatch.name);
  private readonly unanswered: Record<Server, number> = { Redis: 0, 'The database': 0 };
  private readonly outages = new Subject<Server>();
  /** A separate pool, because slow queries may occupy all of the app's connections. */
  private readonly database: DataSource;

  constructor(
    private readonly redis: Redis,
    { options }: DataSource,
  ) {
    const extra = { ...(options.extra as object | undefined), connectionLimit: 3, queueLimit: 1 };
    this.database = new DataSource({ ...options, entities: [], migrations: [], extra });
  }

  async onApplicationBootstrap(): Promise<void> {
    await this.database.initialize();
  }

  async onApplicationShutdown(): Promise<void> {
    // A pool that lost its server fails to close, and has nothing left open.
    await this.database.destroy().catch(() => undefined);
  }

  isDown(server: Server): boolean {
    return this.unanswered[server] > MAX_UNANSWERED;
  }

  /**
   * Runs `work`, and stops waiting for it when one of the servers fails. The work itself goes on, and keeps its locks.
   *
   * @param onFailure creates the error for work that has started
   * @throws OutageException without starting the work, if one of the servers is already down.
   */
  whileUp<T>(
    servers: readonly Server[],
    work: () => ObservableInput<T>,
    onFailure: new (server: Server) => Error = OutageException,
  ): Observable<T> {
    const down = servers.find((server) => this.isDown(server));
    if (down) throw new OutageException(down);
    const outage = this.outages.pipe(
      filter((server) => servers.includes(server)),
      map((server) => {
        throw new onFailure(server);
      }),
    );
    return defer(work).pipe(
      catchError((error: unknown) => {
        const server = failedServer(error);
        if (!server) throw error;
        this.logger.warn(String(error));
        throw new onFailure(server);
      }),
      takeUntil(outage),
    );
  }

  /** Reads from a server. @throws OutageException */
  async read<T>(server: Server, read: () => Promise<T>): Promise<T> {
    return firstValueFrom(this.whileUp([server], read));
  }

  @Interval(PING_INTERVAL_MS)
  pingAll(): void {
    this.track('Redis', this.redis.ping());
    this.track('The database', this.database.query('SELECT 1'));
  }

  private track(server: Server, ping: Promise<unknown>): void {
    ping.then(
      () => (this.unanswered[server] = 0),
      () => undefined, // stays unanswered
    );
    if (this.unanswered[server]++ !== MAX_UNANSWERED) return;
    this.logger.warn(`${server} doesn't answer. The routes that need it respond with 503 until it does`);
    this.outages.next(server);
  }
}
