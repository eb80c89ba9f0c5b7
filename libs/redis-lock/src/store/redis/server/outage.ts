import type { Redis } from 'ioredis';
import type { Notices } from '../../../shared/warnings.js';
import { runInBackground } from '../../../shared/async-context.js';
import { withRemedy } from '../errors/redis-errors.js';
import { RefusalProbe } from './refusal-probe.js';
import { explainProtocolError } from '../errors/protocol-errors.js';

export interface OutageOptions {
  readonly warnings: Notices;
  /** The warning that says what is unreachable, and the consequence. The reason is appended. */
  readonly startMessage: string;
  readonly endMessage: string;
}

/** The only certain fact about a server that hasn't replied on a connection. */
const NO_RESPONSE = 'a connection got no response';

/** Tracks why a server or a Cluster is unreachable, and logs each outage once. */
export class Outage {
  /** The reason as far as is known. Undefined while the server can be reached. */
  reason: Error | undefined;
  /** Resolves when the probe of {@link investigate} has finished. */
  probed: Promise<void> | undefined;
  private isLogged = false;
  private probe: RefusalProbe | undefined;
  private stopped = false;

  constructor(private readonly options: OutageOptions) {}

  report(error: Error): void {
    const reason = explainProtocolError(error);
    this.reason = reason;
    if (this.isLogged || this.stopped) return;
    this.isLogged = true;
    this.options.warnings.warn('REDIS_UNREACHABLE', `${this.options.startMessage}: ${withRemedy(reason)}`);
  }

  end(): void {
    this.probe?.stop();
    this.probe = undefined;
    if (this.isLogged) this.options.warnings.warn('REDIS_RECOVERED', this.options.endMessage);
    this.isLogged = false;
    this.reason = undefined;
  }

  /**
   * Probes the server to find out the reason, and reports it.
   * @param guess the reason to report if the probe gets no error from the server either
   */
  investigate(client: Redis, guess: Error | undefined): void {
    if (guess) this.reason ??= new Error(NO_RESPONSE);
    if (this.probe || this.stopped) return;
    const probe = runInBackground(() => new RefusalProbe(client));
    this.probe = probe;
    this.probed = probe.reason.then((probeReason) => {
      if (this.probe !== probe) return;
      this.probe = undefined;
      const reason = probeReason ?? (guess && probe.hasReplied ? new Error(NO_RESPONSE) : guess);
      if (reason) this.report(reason);
    });
  }

  /** Stops probing and logging. */
  stop(): void {
    this.stopped = true;
    this.probe?.stop();
  }
}
