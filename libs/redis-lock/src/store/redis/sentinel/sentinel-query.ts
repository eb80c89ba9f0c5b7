import type { Redis } from 'ioredis';
import { withTimeout } from '../../../shared/timeout.js';
import { isClosedByPeer, isAwaitingFirstReply } from '../errors/first-reply-timeout.js';
import { isDisconnectNoise } from '../errors/redis-errors.js';
import { RefusalProbe } from '../server/refusal-probe.js';
import { closedError, refusedError, SentinelError, silentError, unreachableError } from './sentinel-errors.js';

/** Waits for the reply of one Sentinel, closes its client, and explains a failure. */
export class SentinelQuery {
  private failure: Error | undefined;
  private probe: RefusalProbe | undefined;
  private isCancelled = false;

  constructor(private readonly client: Redis) {
    client.on('error', (error) => (this.failure = error));
  }

  /** Why the Sentinel hasn't replied yet, as far as is known. Undefined until there is a connection. */
  get pendingReason(): SentinelError | undefined {
    const { client } = this;
    if (client.status === 'end') return closedError(client);
    return client.status === 'ready' || isAwaitingFirstReply(client) ? silentError(client) : undefined;
  }

  /** Never rejects. The time limit is our own, because the command timeout of ioredis leaves a timer behind. */
  async run<T>(ask: (client: Redis) => Promise<T>, limitMs: number): Promise<T | Error> {
    const onTimeout = (): Error => this.pendingReason ?? unreachableError(this.client, new Error('no response'));
    return withTimeout(ask(this.client), limitMs, onTimeout)
      .finally(() => this.client.disconnect())
      .catch(async (error: Error) => this.explain(error));
  }

  cancel(): void {
    this.isCancelled = true;
    this.probe?.stop();
    this.client.disconnect();
  }

  private async explain(error: Error): Promise<Error> {
    const { client, failure } = this;
    if (this.isCancelled || error instanceof SentinelError) return error;
    if (error.name === 'ReplyError') return refusedError(client, error);
    if (failure && !isDisconnectNoise(failure) && !isClosedByPeer(failure)) return unreachableError(client, failure);
    // The Sentinel has closed the connection, and we saw no reason.
    this.probe = new RefusalProbe(client);
    const refusal = await this.probe.reason;
    return refusal ? refusedError(client, refusal) : closedError(client);
  }
}
