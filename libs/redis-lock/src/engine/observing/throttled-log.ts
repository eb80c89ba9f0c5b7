import type { Warnings } from '../../shared/warnings.js';
import type { NoticeCode } from '../../shared/warning-codes.js';
import { time } from '../../shared/time.js';

/** How long one line per template has to do, in ms. */
const INTERVAL_MS = 60_000;

/** The most templates that are remembered. */
const MAX_TEMPLATES = 500;

/** Logs one line per template and minute: thousands of locks may be in trouble at the same time. */
export class ThrottledLog {
  private readonly logged = new Map<string, { at: number; more: number }>();

  constructor(
    private readonly warnings: Warnings,
    private readonly code: NoticeCode,
  ) {}

  /** @param line what to log, given what to say about those that weren't logged. */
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
