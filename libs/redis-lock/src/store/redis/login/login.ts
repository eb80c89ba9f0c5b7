import { runInBackground } from '../../../shared/async-context.js';
import type { Notices } from '../../../shared/warnings.js';
import { time } from '../../../shared/time.js';

/** A validated user name and password. `expiresAt` is in ms since 1970. */
export interface Secret {
  readonly username?: string | undefined;
  readonly password: string;
  readonly expiresAt?: number | undefined;
}

/**
 * How long to wait for a secret, in ms: `first` if there is no earlier one to fall back on, and `again` if there is.
 */
const WAIT_MS = { first: 10_000, again: 500 };

/** How long not to call a source after it has failed, in ms. */
const COOLDOWN_MS = 1_000;

/** The delay before fetching the next secret, in ms: its bounds, and the delay if the secret has no future expiry. */
const RENEW_MS = { min: 250, max: 3_600_000, unknown: 60_000 };

/**
 * How long until a secret should be renewed, in ms. A third of its life leaves time to retry if the source caches it.
 */
export function renewalDelayMs(secret: Secret | undefined): number {
  const leftMs = (secret?.expiresAt ?? 0) - time.wallNow();
  if (leftMs > 0) return Math.min(RENEW_MS.max, Math.max(RENEW_MS.min, leftMs / 3));
  // Retry sooner if the secret has only just expired.
  return Math.min(RENEW_MS.unknown, Math.max(COOLDOWN_MS, -leftMs / 3));
}

/** The changing password of one server or Cluster, shared by all connections to it. */
export class Login {
  /** Called with each secret that the source returns. */
  onSecret: ((secret: Secret) => void) | undefined;
  #last: Secret | undefined;
  #fetching: Promise<Secret | undefined> | undefined;
  private isFetching = false;
  /**
   * Until these times on the monotonic clock, {@link fresh} and {@link recent}, in that order, repeat the last outcome.
   */
  private cooldownUntil = 0;
  private recentUntil = 0;
  private lastWarning: string | undefined;

  /** @param source returns undefined while the connection's own options apply. Its errors must be safe to log. */
  constructor(
    private readonly source: () => Promise<Secret | undefined>,
    private readonly warnings: Notices,
  ) {}

  /** The newest secret, unless it has expired. */
  get last(): Secret | undefined {
    return (this.#last?.expiresAt ?? Infinity) > time.wallNow() ? this.#last : undefined;
  }

  /** Set while connections are blocked on the source, because there is no earlier secret to use. */
  get pendingReason(): Error | undefined {
    return this.isFetching && !this.last ? new Error('the "credentials" function has not returned yet') : undefined;
  }

  /** Fetches a secret from the source. Concurrent callers share one call. */
  async fresh(): Promise<Secret | undefined> {
    if (!this.isFetching && time.now() >= this.cooldownUntil) this.#fetching = runInBackground(() => this.fetch());
    return this.#fetching;
  }

  /** For a new connection. If the source fails or is slow, the last secret may still work. */
  async freshOrLast(): Promise<Secret | undefined> {
    const { last } = this;
    return last ? withUnrefTimeout(WAIT_MS.again, this.fresh()).catch(() => last) : this.fresh();
  }

  /**
   * For connections that are opened every few seconds: fetches only when a renewal is due, or after {@link invalidate}.
   */
  async recent(): Promise<Secret | undefined> {
    return (time.now() < this.recentUntil && this.last) || this.freshOrLast();
  }

  /** Makes {@link recent} fetch again, because the last secret may no longer be valid. */
  invalidate(): void {
    this.recentUntil = 0;
  }

  /** Redis has refused the last secret. Starts one cooldown per fetch, so that reconnects don't flood the source. */
  onRefused(): void {
    this.cooldownUntil ||= time.now() + COOLDOWN_MS;
  }

  /**
   * Warns that a renewal failed, once until the reason changes. Call it without an error after a successful renewal.
   */
  reportRenewal(error?: Error): void {
    if (error && error.message !== this.lastWarning) {
      this.warnings.warn(
        'CREDENTIALS_NOT_RENEWED',
        `The credentials for Redis could not be renewed, so the old ones stay in use: ${error.message}`,
      );
    }
    this.lastWarning = error?.message;
  }

  private async fetch(): Promise<Secret | undefined> {
    this.isFetching = true;
    this.cooldownUntil = 0;
    try {
      // A secret that arrives after the timeout is still kept for the next connection.
      return await withUnrefTimeout(
        WAIT_MS.first,
        this.source().then((secret) => secret && this.remember(secret)),
      );
    } catch (error) {
      this.cooldownUntil = time.now() + COOLDOWN_MS;
      if (this.last) this.reportRenewal(error as Error);
      throw error;
    } finally {
      this.isFetching = false;
    }
  }

  private remember(secret: Secret): Secret {
    this.#last = secret;
    this.recentUntil = time.now() + renewalDelayMs(secret);
    this.onSecret?.(secret);
    return secret;
  }
}

/** A timeout that doesn't keep the process alive, since a source may hang long after the client has closed. */
async function withUnrefTimeout<T>(ms: number, result: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const onTimeout = (): void => reject(new Error(`the "credentials" function did not return within ${ms} ms`));
    const timer = time.setTimeout(onTimeout, ms).unref();
    void result.then(resolve, reject).finally(() => time.clearTimeout(timer));
  });
}
