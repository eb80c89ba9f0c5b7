import type { Redis } from 'ioredis';
import { isHousekeeping } from '../errors/redis-errors.js';
import { isClosed, isUnanswered } from '../errors/unanswered.js';

/** Why a Sentinel doesn't name the master. */
export class SentinelError extends Error {
  constructor(
    readonly at: string,
    what: string,
  ) {
    super(`the Sentinel at ${at} ${what}`);
  }
}

/** A Sentinel that ioredis is asking, and why it doesn't answer. */
export class AskedSentinel {
  private failure: Error | undefined;

  constructor(readonly client: Redis) {
    client.on('error', (error) => (this.failure = error));
  }

  /** The reason, as far as can be told now. Undefined until there is a connection. */
  get whyNotYet(): SentinelError | undefined {
    const { client } = this;
    if (client.status === 'end') return this.closes();
    return client.status === 'ready' || isUnanswered(client) ? this.hangs() : undefined;
  }

  /**
   * @param error what the request was rejected with
   * @returns undefined if the Sentinel closed the connection without a word.
   */
  reason(error: Error): SentinelError | undefined {
    if (error.name === 'ReplyError') return this.refuses(error);
    if (error instanceof SentinelError) return error;
    const { failure } = this;
    const hasClosed = !failure || isHousekeeping(failure) || isClosed(failure);
    return hasClosed ? undefined : this.unreachable(failure);
  }

  /** Ends the connection to a Sentinel that has had enough time, and returns the reason. */
  giveUp(): SentinelError {
    const reason = this.whyNotYet ?? this.unreachable(new Error('no response'));
    this.client.disconnect();
    return reason;
  }

  refuses({ message }: Error): SentinelError {
    return this.because(`does not report the master: ${message}`);
  }

  unreachable({ message }: Error): SentinelError {
    const isOther = message.startsWith('Protocol error');
    return this.because(isOther ? 'does not respond like a Sentinel' : `cannot be reached: ${message}`);
  }

  closes(): SentinelError {
    return this.because(`closes the connection without responding; ${this.otherTls()}`);
  }

  private hangs(): SentinelError {
    return this.because(`accepts the connection but does not respond; unless it is hung, ${this.otherTls()}`);
  }

  private otherTls(): string {
    return `a TLS mismatch is likely: ${this.client.options.tls ? 'remove "sentinelTLS"' : 'set "sentinelTLS"'}`;
  }

  private because(what: string): SentinelError {
    const { host, port } = this.client.options;
    return new SentinelError(`${host}:${port}`, what);
  }
}
