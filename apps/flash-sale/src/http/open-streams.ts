import { Injectable, type BeforeApplicationShutdown } from '@nestjs/common';
import { ReplaySubject, takeUntil, type MonoTypeOperatorFunction } from 'rxjs';

/** Ends server-sent events when the app shuts down; it would wait for them for ever. */
@Injectable()
export class OpenStreams implements BeforeApplicationShutdown {
  /** A browser opens its stream again at once: that one has to end too. */
  private readonly shutdown = new ReplaySubject<void>();

  untilShutdown<T>(): MonoTypeOperatorFunction<T> {
    return takeUntil(this.shutdown);
  }

  beforeApplicationShutdown(): void {
    this.shutdown.next();
  }
}
