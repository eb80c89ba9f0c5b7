import { time } from '../shared/time.js';

/** How long an answer counts, in ms. */
const FRESH_MS = 1_000;

/** Asks each question once a second at most. Callers that come while it is being answered get the same answer. */
export class ResultCache<Result> {
  private readonly entries = new Map<string, { readonly answer: Promise<Result>; freshUntil: number }>();

  /** A question that rejects is asked again. */
  get(key: string, load: () => Promise<Result>): Promise<Result> {
    const cached = this.entries.get(key);
    if (cached && time.now() < cached.freshUntil) return cached.answer;
    const entry = { answer: load(), freshUntil: Infinity };
    this.entries.set(key, entry);
    entry.answer.then(
      () => (entry.freshUntil = time.now() + FRESH_MS),
      () => this.entries.delete(key),
    );
    return entry.answer;
  }
}
