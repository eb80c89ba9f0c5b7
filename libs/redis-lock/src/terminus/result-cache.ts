import { time } from '../shared/time.js';

/** How long a result stays cached, in ms. */
const FRESH_MS = 1_000;

/** Loads each key at most once a second. Callers that arrive while a load is pending share its result. */
export class ResultCache<Result> {
  private readonly entries = new Map<string, { readonly result: Promise<Result>; freshUntil: number }>();

  /** A load that rejects isn't cached. */
  get(key: string, load: () => Promise<Result>): Promise<Result> {
    const cached = this.entries.get(key);
    if (cached && time.now() < cached.freshUntil) return cached.result;
    const entry = { result: load(), freshUntil: Infinity };
    this.entries.set(key, entry);
    entry.result.then(
      () => (entry.freshUntil = time.now() + FRESH_MS),
      () => this.entries.delete(key),
    );
    return entry.result;
  }
}
