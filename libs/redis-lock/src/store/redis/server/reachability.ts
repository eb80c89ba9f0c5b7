import type { Redis } from 'ioredis';
import { isAboutDatabase, isHousekeeping } from '../errors/redis-errors.js';
import type { Outage } from './outage.js';
import { whyNoMasterYet } from '../ioredis/sentinel-connector.js';
import { closesUnanswered, isClosed, whyNotYet } from '../errors/unanswered.js';

/** Finds out why a connection fails or breaks. What the server said counts more than what the socket reported. */
export class Reachability {
  /** How far the current attempt to connect has come. After its first reason, other errors add nothing. */
  private attempt: 'runs' | 'succeeded' | 'explained' = 'runs';

  constructor(
    private readonly redis: Redis,
    private readonly outage: Outage,
  ) {
    redis.on('connecting', () => (this.attempt = 'runs'));
    redis.on('ready', () => (this.attempt = 'succeeded'));
    redis.on('error', (error) => this.failed(error));
    redis.on('close', () => this.closed());
  }

  /** Why the server is out of reach, as far as can be told now. */
  get reason(): Error | undefined {
    return this.outage.reason ?? whyNoMasterYet(this.redis) ?? whyNotYet(this.redis);
  }

  private failed(error: Error): void {
    if (isAboutDatabase(error)) return;
    if (error.message.startsWith('All sentinels are unreachable')) return this.noMaster(error);
    if (this.attempt === 'explained' || isHousekeeping(error)) return;
    // A 'close' event follows.
    if (this.attempt === 'runs' && isClosed(error)) return;
    this.attempt = 'explained';
    this.outage.is(error);
  }

  private closed(): void {
    if (this.attempt !== 'runs') return;
    this.attempt = 'explained';
    // A server that answered didn't refuse us: ioredis itself may have left a master that the Sentinels have replaced.
    const guess = this.redis.stream.bytesRead === 0 ? closesUnanswered(this.redis) : undefined;
    this.outage.hear(this.redis, guess);
  }

  private noMaster({ message }: Error): void {
    const [, reason = `no Sentinel knows a master "${this.redis.options.name}"`] =
      /Last error: (.*)/s.exec(message) ?? [];
    this.outage.is(new Error(reason));
  }
}
