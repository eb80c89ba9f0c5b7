/**
 * Over HTTP/1.1, all tabs of a browser share six connections to a host, and a stream occupies one. This leaves two for
 * actions and for loading pages.
 */
const MAX_STREAMS = 4;

/** Tells the other tabs that a tab has opened a stream. */
interface Opened {
  readonly tab: number;
  readonly at: number;
}

/** Lets the tabs of one browser take turns: only those that were the last to open a stream may keep it. */
export class StreamTurns {
  readonly #channel = new BroadcastChannel('nestjs-redis-lock streams');
  readonly #tab = Math.random();
  readonly #laterTabs = new Set<number>();
  #openedAt = Infinity;

  /** @param onEnd called when this tab must close its stream. */
  constructor(onEnd: () => void) {
    this.#channel.onmessage = ({ data: { tab, at } }: MessageEvent<Opened>) => {
      if (at <= this.#openedAt || this.#laterTabs.add(tab).size < MAX_STREAMS) return;
      this.#openedAt = Infinity;
      onEnd();
    };
  }

  /** Call it before opening a stream. */
  begin(): void {
    this.#openedAt = Date.now();
    this.#laterTabs.clear();
    this.#channel.postMessage({ tab: this.#tab, at: this.#openedAt } satisfies Opened);
  }
}
