import { runInBackground } from '../../../shared/async-context.js';
import { time } from '../../../shared/time.js';
import type { Notices } from '../../../shared/warnings.js';
import { withoutReply } from '../errors/health-problems.js';

/** A refusal counts once it has lasted this long, in ms. A failover causes shorter ones. */
const LASTING_MS = 2_000;

/**
 * A refusal is over when a probe succeeds, and no command has met it for this long, in ms. A server at its memory limit
 * accepts a command now and then. Where probes can't find the cause, the silence is the only evidence.
 */
const QUIET_MS = { probed: 2_000, unprobed: 10_000 };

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
  /** The last refusal of a command, and when that was. */
  seen?: { readonly cause: Cause; readonly at: number; readonly kind: keyof typeof QUIET_MS };
  /** The causes in the log. Set once the refusal has lasted. */
  logged?: Set<string>;
  timer?: NodeJS.Timeout;
}

/**
 * Follows a server from a refused command until it accepts commands again, and logs a lasting refusal once. An idle
 * node finds out about a refusal at its next command or health check.
 */
export class RefusalWatch<Cause extends Refusal> {
  private episode: Episode<Cause> | undefined;
  private isStopped = false;

  constructor(
    private readonly probe: Probe<Cause>,
    private readonly warnings: Notices,
  ) {}

  /** A lasting refusal that probes find. */
  get found(): Cause | undefined {
    return this.episode?.logged && this.episode.found;
  }

  /** A lasting refusal that only commands meet. */
  get seen(): Cause | undefined {
    return this.episode?.logged && !this.episode.found ? this.episode.seen?.cause : undefined;
  }

  /**
   * @param cause without one, only the probes decide.
   * @param kind whether a probe would meet that cause too.
   */
  onRefused(cause?: Cause, kind: keyof typeof QUIET_MS = 'unprobed'): void {
    if (this.isStopped) return;
    if (!this.episode) this.probeIn(PROBE_MS.min, (this.episode = { since: time.now() }));
    if (cause) this.episode.seen = { cause, at: time.now(), kind };
  }

  /** The server accepts what it refused. */
  end(): void {
    if (!this.episode) return;
    const { logged, timer } = this.episode;
    time.clearTimeout(timer);
    this.episode = undefined;
    if (logged && !this.isStopped) this.warnings.warn('REDIS_RECOVERED', 'No more commands are being refused.');
  }

  stop(): void {
    this.isStopped = true;
    this.end();
  }

  private probeIn(ms: number, episode: Episode<Cause>): void {
    episode.timer = runInBackground(() => time.setTimeout(() => void this.check(episode), ms).unref());
  }

  private async check(episode: Episode<Cause>): Promise<void> {
    const result = await this.probe();
    if (this.episode !== episode) return;
    const { since, found, seen } = episode;
    const at = time.now();
    const untilQuietMs = seen ? seen.at + QUIET_MS[found ? 'probed' : seen.kind] - at : 0;
    if (result === 'accepted' && untilQuietMs <= 0) return this.end();
    const pauseMs = Math.min(PROBE_MS.max, Math.max(PROBE_MS.min, (at - since) / 10));
    this.probeIn(result === 'accepted' ? Math.min(pauseMs, Math.ceil(untilQuietMs)) : pauseMs, episode);
    if (typeof result === 'object') episode.found = result;
    const last = typeof result === 'object' ? { cause: result, at } : seen;
    if (last && last.at - since >= LASTING_MS) this.log(episode, last.cause);
  }

  private log(episode: Episode<Cause>, { what }: Cause): void {
    if (episode.logged?.has(withoutReply(what))) return;
    (episode.logged ??= new Set()).add(withoutReply(what));
    this.warnings.warn('REDIS_REFUSING', `Lock commands are being refused: ${what}.`);
  }
}
