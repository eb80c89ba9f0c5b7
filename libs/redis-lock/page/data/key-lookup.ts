import type { LockRow } from '../../src/dashboard/frames.js';

/** How often the same key is read again. */
const REFRESH_MS = 3_000;

/** Looks up a lock that the list lacks. It has its own requests, because a new stream may reach another server. */
export class KeyLookup {
  /** The last answer. Its row is null if no lock has the key. */
  #answer: { readonly key: string; readonly row: LockRow | null } | undefined;
  #asked: { readonly key: string; readonly at: number } | undefined;
  #isWaiting = false;

  constructor(private readonly find: (key: string) => Promise<LockRow | null>) {}

  /** The lock with this key; null if there is none, and undefined if that's unknown. */
  get(key: string | undefined): LockRow | null | undefined {
    return this.#answer?.key === key ? this.#answer?.row : undefined;
  }

  /** Reads the key if it's new or due, one request at a time. Without a key, it forgets the last answer. */
  async update(key: string | undefined): Promise<void> {
    if (this.#isWaiting || (key === this.#asked?.key && Date.now() - (this.#asked?.at ?? 0) < REFRESH_MS)) return;
    if (key === undefined) return (this.#asked = this.#answer = undefined);
    this.#asked = { key, at: Date.now() };
    this.#isWaiting = true;
    this.#answer = await this.find(key).then(
      (row) => ({ key, row }),
      () => undefined,
    );
    this.#isWaiting = false;
  }
}
