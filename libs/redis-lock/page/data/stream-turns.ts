/**
 * Over HTTP/1.1, all tabs of a browser share six connections to a host, and a stream occupies one. This leaves one for
 * actions and for loading pages.
 */
const MAX_STREAMS = 5;

/** Tells the other tabs when a tab has opened its stream, or without a time, that it has closed it. */
interface Notice {
  readonly tab: number;
  readonly at?: number;
}

/** Lets the tabs of one browser take turns: only those that were the last to open a stream may keep it. */
export class StreamTurns {
  readonly #channel = new BroadcastChannel('nestjs-redis-lock streams');
  readonly #tab = Math.random();
  /** The tabs that have opened a stream after this one, and still have it. */
  readonly #laterTabs = new Set<number>();
  #openedAt = Infinity;

  /** @param onEnd called when this tab must close its stream. */
  constructor(onEnd: () => void) {
    this.#channel.onmessage = ({ data }: { data: unknown }) => {
      const { tab, at } = data as Notice;
      if (at === undefined) return void this.#laterTabs.delete(tab);
      const isLater = at > this.#openedAt || (at === this.#openedAt && tab > this.#tab);
      if (isLater && this.#laterTabs.add(tab).size >= MAX_STREAMS) onEnd();
    };
  }

  /** Call it before opening a stream. */
  begin(): void {
    this.#openedAt = Date.now();
    this.#laterTabs.clear();
    this.#channel.postMessage({ tab: this.#tab, at: this.#openedAt } satisfies Notice);
  }

  /** Call it after closing a stream. */
  end(): void {
    if (this.#openedAt === Infinity) return;
    this.#openedAt = Infinity;
    this.#channel.postMessage({ tab: this.#tab } satisfies Notice);
  }
}
