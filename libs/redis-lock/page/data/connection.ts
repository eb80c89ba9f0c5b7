import type { Frame } from '../../src/dashboard/frames.js';
import { canBeKey } from './route.js';
import { StreamTurns } from './stream-turns.js';

/** The version of the package that has served this page. The build fills it in. */
declare const PAGE_VERSION: string;

/**
 * The server sends a frame every 5 s, so after this long the connection is dead, even if the browser hasn't noticed.
 */
const SILENCE_TIMEOUT_MS = 15_000;
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 10_000;
/** How long a hidden page stays connected. */
const HIDDEN_TIMEOUT_MS = 60_000;
/** How long a visible page leaves its connection to other tabs. */
const NEXT_TURN_MS = 3_000;

/** The event stream from the server. It reconnects after an error, a silent connection or a laptop's sleep. */
export class Connection {
  /** When the connection was lost; undefined while it's open or not needed. */
  lostSince: number | undefined;
  /** Whether what the page shows is up to date. */
  isLive = true;
  /** Whether a server has answered the last attempt, but not with a stream. */
  isRefused = false;

  readonly #turns = new StreamTurns(() => this.#onTurnEnded());
  #source: EventSource | undefined;
  #query = '';
  #lastFrameAt = Date.now();
  /** The time of the last frame or connection attempt. */
  #quietSince = Date.now();
  #hiddenAt: number | undefined;
  #retryIn = FIRST_RETRY_MS;
  #retryAt = Infinity;

  constructor(readonly onChange: (frame?: Frame) => void) {
    document.addEventListener('visibilitychange', () => this.#onVisibilityChange(!document.hidden));
    // The other tabs must learn that this one was closed or reloaded. A page that is restored becomes visible again.
    window.addEventListener('pagehide', () => this.#pause());
    window.addEventListener('online', () => this.lostSince && this.#open());
  }

  /** Streams all locks, and the details of one of them if there is a key. */
  listen(key: string | undefined): void {
    const query =
      key === undefined || !canBeKey(key) ? '?stream' : `?stream&lock=${encodeURIComponent(key.toWellFormed())}`;
    if (this.#source && query === this.#query) return;
    this.#query = query;
    this.#open();
  }

  /** Handles timeouts and retries. The page's timer calls this every second. */
  check(): void {
    const now = Date.now();
    if (this.#hiddenAt !== undefined && now - this.#hiddenAt > HIDDEN_TIMEOUT_MS) this.#pause();
    else if (this.#source && now - this.#quietSince > SILENCE_TIMEOUT_MS) this.#onLost();
    else if (now >= this.#retryAt) this.#open();
  }

  #open(): void {
    this.#source?.close();
    this.#retryAt = Infinity;
    this.#quietSince = Date.now();
    this.#turns.begin();
    const source = new EventSource(this.#query);
    this.#source = source;
    let hasBegun = false;
    source.onmessage = ({ data }: MessageEvent<string>) => {
      const frame = JSON.parse(data) as Frame;
      // During an upgrade, the stream may come from a node whose frames mean something else.
      if (frame.setup && parseInt(frame.setup.version) !== parseInt(PAGE_VERSION)) return this.#onLost();
      hasBegun = true;
      this.#quietSince = this.#lastFrameAt = Date.now();
      this.#retryIn = FIRST_RETRY_MS;
      this.lostSince = undefined;
      this.isLive = true;
      this.onChange(frame);
    };
    source.onerror = () => {
      if (source !== this.#source) return;
      // After a network error, the browser would try again by itself.
      this.isRefused = source.readyState === EventSource.CLOSED;
      // The server ends every stream after some minutes to run its guards again. That's only a loss if the next one
      // fails.
      if (hasBegun) this.#openLater();
      else this.#onLost();
    };
  }

  #openLater(): void {
    this.#closeFor(this.#retryIn);
    this.#retryIn = Math.min(2 * this.#retryIn, MAX_RETRY_MS);
  }

  #closeFor(ms: number): void {
    this.#source?.close();
    this.#source = undefined;
    this.#turns.end();
    this.#retryAt = Date.now() + ms;
  }

  #onTurnEnded(): void {
    if (document.hidden) this.#pause();
    else this.#closeFor(NEXT_TURN_MS);
  }

  #onLost(): void {
    this.#openLater();
    this.lostSince ??= this.#lastFrameAt;
    this.isLive = false;
    this.onChange();
  }

  #pause(): void {
    this.#closeFor(Infinity);
    this.isLive = false;
  }

  #onVisibilityChange(visible: boolean): void {
    this.#hiddenAt = visible ? undefined : Date.now();
    if (visible && !this.#source) this.#open();
  }
}
