import { Injectable, type BeforeApplicationShutdown } from '@nestjs/common';
import { ReplaySubject, takeUntil, type MonoTypeOperatorFunction } from 'rxjs';

/** Ends server-sent event streams at shutdown, which would otherwise wait for them forever. */
@Injectable()
export class OpenStreams implements BeforeApplicationShutdown {
  /** Replays, because a browser reconnects immediately and its new stream must end too. */
  private readonly shutdown = new ReplaySubject<void>();

  untilShutdown<T>(): MonoTypeOperatorFunction<T> {
    return takeUntil(this.shutdown);
  }

  beforeApplicationShutdown(): void {
    this.shutdown.next();
  }
}
