import { runInBackground } from '../../../shared/async-context.js';
import { time } from '../../../shared/time.js';
import type { Notices } from '../../../shared/warnings.js';

/** A refusal counts once it has lasted this long, in ms. A failover causes shorter ones. */
const LASTING_MS = 2_000;

/** A refusal that no probe finds is over when no command has met it for this long, in ms. */
const QUIET_MS = 10_000;

/** The pause between two probes is a tenth of the refusal's age, within these limits, in ms. */
const PROBE_MS = { min: 1_000, max: 10_000 };

/** Why a server refuses. */
export interface Refusal {
  readonly what: string;
}

/** Tries the server. Resolves to `unknown` if it doesn't reply, and never rejects. */
export type Probe<Cause> = () => Promise<Cause | 'accepted' | 'unknown'>;

interface Episode<Cause> {
  /** In ms of the monotonic clock. */
  readonly since: number;
  /** What the last probe with a reply found. */
  found?: Cause;
  /** The last refusal of a command that a probe may not find, and when that was. */
  seen?: { readonly cause: Cause; readonly at: number };
  isLasting?: true;
  timer?: NodeJS.Timeout;
}

/** Follows a server from a refused command until it accepts commands again, and logs a lasting refusal once. */
export class RefusalWatch<Cause extends Refusal> {
  private episode: Episode<Cause> | undefined;
  private isStopped = false;

  constructor(
    private readonly probe: Probe<Cause>,
    private readonly warnings: Notices,
  ) {}

  /** A lasting refusal that probes find. */
  get found(): Cause | undefined {
    return this.episode?.isLasting && this.episode.found;
  }

  /** A lasting refusal that only commands meet. */
  get seen(): Cause | undefined {
    return this.episode?.isLasting && !this.episode.found ? this.episode.seen?.cause : undefined;
  }

  /** @param cause set if the refusal may last although probes succeed. */
  onRefused(cause?: Cause): void {
    if (this.isStopped) return;
    if (!this.episode) this.probeLater((this.episode = { since: time.now() }));
    if (cause) this.episode.seen = { cause, at: time.now() };
  }

  /** The server accepts what it refused. */
  end(): void {
    if (!this.episode) return;
    const { isLasting, timer } = this.episode;
    time.clearTimeout(timer);
    this.episode = undefined;
    if (isLasting && !this.isStopped) this.warnings.warn('REDIS_RECOVERED', 'Redis accepts locks again.');
  }

  stop(): void {
    this.isStopped = true;
    this.end();
  }

  private probeLater(episode: Episode<Cause>): void {
    const ms = Math.min(PROBE_MS.max, Math.max(PROBE_MS.min, (time.now() - episode.since) / 10));
    episode.timer = runInBackground(() => time.setTimeout(() => void this.check(episode), ms).unref());
  }

  private async check(episode: Episode<Cause>): Promise<void> {
    const result = await this.probe();
    if (this.episode !== episode) return;
    const { since, found, seen } = episode;
    if (result === 'accepted' && (found || !seen || time.now() - seen.at > QUIET_MS)) return this.end();
    if (typeof result === 'object') episode.found = result;
    this.probeLater(episode);
    const last = typeof result === 'object' ? { cause: result, at: time.now() } : seen;
    if (episode.isLasting || !last || last.at - since < LASTING_MS) return;
    episode.isLasting = true;
    this.warnings.warn('REDIS_REFUSING', `Locks are being refused: ${last.cause.what}.`);
  }
}
