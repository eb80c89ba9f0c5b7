import type { Warnings } from '../../shared/warnings.js';
import type { NoticeCode } from '../../shared/warning-codes.js';
import { time } from '../../shared/time.js';

/** The minimum time between two lines for one template, in ms. */
const INTERVAL_MS = 60_000;

/** How many templates are remembered. */
const MAX_TEMPLATES = 500;

/** Logs one line per template per minute, because thousands of locks may be in trouble at the same time. */
export class ThrottledLog {
  private readonly logged = new Map<string, { at: number; more: number }>();

  constructor(
    private readonly warnings: Warnings,
    private readonly code: NoticeCode,
  ) {}

  /** @param line builds the message from a sentence about the suppressed lines. */
  log(template: string, line: (more: string) => string): void {
    const last = this.logged.get(template);
    if (last && time.now() - last.at < INTERVAL_MS) {
      last.more++;
      return;
    }
    if (this.logged.size >= MAX_TEMPLATES) this.logged.clear();
    this.logged.set(template, { at: time.now(), more: 0 });
    const { more = 0 } = last ?? {};
    this.warnings.warn(
      this.code,
      line(more === 0 ? '' : ` There ${more === 1 ? 'was' : 'were'} ${more} more since the last warning.`),
    );
  }
}
