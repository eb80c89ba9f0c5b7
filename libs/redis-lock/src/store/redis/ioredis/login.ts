import { runOutsideContext } from '../../../shared/async-context.js';
import type { Notices } from '../../../shared/warnings.js';
import { time } from '../../../shared/time.js';

/** A user and a password that were checked. `expiresAt` is in ms since 1970. */
export interface Secret {
  readonly username?: string | undefined;
  readonly password: string;
  readonly expiresAt?: number | undefined;
}

/** How long to wait for a secret, in ms: if there is none to fall back on, and if there is. */
const WAIT_MS = { first: 10_000, again: 500 };

/** How long a source that has failed is left alone, in ms. */
const REST_MS = 1_000;

/** When to ask for the next secret, in ms: at least, at most, and if there is no expiry ahead. */
const RENEW_MS = { min: 250, max: 3_600_000, unknown: 60_000 };

/** How long until a secret should be renewed, in ms. A third leaves time to ask again if the source has cached it. */
export function renewalIn(secret: Secret | undefined): number {
  const leftMs = (secret?.expiresAt ?? 0) - time.wallNow();
  if (leftMs > 0) return Math.min(RENEW_MS.max, Math.max(RENEW_MS.min, leftMs / 3));
  // One that has just expired is urgent.
  return Math.min(RENEW_MS.unknown, Math.max(REST_MS, -leftMs / 3));
}

/** The changing password of one server or Cluster, shared by all connections to it. */
export class Login {
  /** Hears each secret that the source returns. */
  onSecret: ((secret: Secret) => void) | undefined;
  #last: Secret | undefined;
  #asking: Promise<Secret | undefined> | undefined;
  private isAsking = false;
  /** Until when {@link fresh} and {@link recent} repeat the last outcome, on the monotonic clock. */
  private restsUntil = 0;
  private recentUntil = 0;
  private warned: string | undefined;

  /** @param source returns undefined while the connection's own options apply. Its errors must be fit for a log. */
  constructor(
    private readonly source: () => Promise<Secret | undefined>,
    private readonly warnings: Notices,
  ) {}

  /** The newest secret, unless it has expired. */
  get last(): Secret | undefined {
    return (this.#last?.expiresAt ?? Infinity) > time.wallNow() ? this.#last : undefined;
  }

  /** Set while connections can only wait for the source. */
  get whyNotYet(): Error | undefined {
    return this.isAsking && !this.last ? new Error('the "credentials" function has not returned yet') : undefined;
  }

  /** Asks the source. Callers at the same time share one answer. */
  async fresh(): Promise<Secret | undefined> {
    if (!this.isAsking && time.now() >= this.restsUntil) this.#asking = runOutsideContext(() => this.ask());
    return this.#asking;
  }

  /** For a new connection. If the source fails or is slow, the last secret may still work. */
  async freshOrLast(): Promise<Secret | undefined> {
    const { last } = this;
    return last ? within(WAIT_MS.again, this.fresh()).catch(() => last) : this.fresh();
  }

  /** For connections that are opened every few seconds: asks only when a renewal is due, or after {@link doubt}. */
  async recent(): Promise<Secret | undefined> {
    return (time.now() < this.recentUntil && this.last) || this.freshOrLast();
  }

  /** The last secret may not be valid any more. */
  doubt(): void {
    this.recentUntil = 0;
  }

  /** Redis has refused the last secret. Reconnects must not flood the source. */
  refused(): void {
    if (time.now() >= this.restsUntil) this.restsUntil = time.now() + REST_MS;
  }

  /** Warns that a renewal failed, once for as long as the reason stays. Call it without an error after one worked. */
  report(error?: Error): void {
    if (error && error.message !== this.warned) {
      this.warnings.warn(
        'CREDENTIALS_NOT_RENEWED',
        `The credentials for Redis could not be renewed, so the old ones stay in use: ${error.message}`,
      );
    }
    this.warned = error?.message;
  }

  private async ask(): Promise<Secret | undefined> {
    this.isAsking = true;
    try {
      // An answer that comes too late still serves the next connection.
      return await within(
        WAIT_MS.first,
        this.source().then((secret) => secret && this.keep(secret)),
      );
    } catch (error) {
      this.restsUntil = time.now() + REST_MS;
      if (this.last) this.report(error as Error);
      throw error;
    } finally {
      this.isAsking = false;
    }
  }

  private keep(secret: Secret): Secret {
    this.#last = secret;
    this.recentUntil = time.now() + renewalIn(secret);
    this.onSecret?.(secret);
    return secret;
  }
}

/** A time limit that doesn't keep the process alive: a source may hang long after the client has closed. */
async function within<T>(ms: number, answer: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const late = (): void => reject(new Error(`the "credentials" function did not return within ${ms} ms`));
    const timer = time.setTimeout(late, ms).unref();
    void answer.then(resolve, reject).finally(() => time.clearTimeout(timer));
  });
}
