import type { Redis } from 'ioredis';
import { time } from '../../../shared/time.js';
import { withTimeout } from '../../../shared/timeout.js';
import { ignoreLateErrors } from '../ioredis/late-errors.js';
import { CLOSES_ON_INFO, isDisconnectNoise } from '../errors/redis-errors.js';
import { isClosedByPeer, isAwaitingFirstReply, silentServerError } from '../errors/first-reply-timeout.js';

/** How long the probe lasts at most, in ms. */
const PROBE_MS = 1_000;

/** How long the probe only listens, in ms. A server that rejects all clients has sent its error by then. */
const LISTEN_MS = 100;

/** Options for a client that connects at once, never reconnects, and sends nothing by itself. */
const MUTE = {
  lazyConnect: false,
  username: undefined,
  password: undefined,
  db: 0,
  connectionName: undefined,
  enableReadyCheck: false,
  retryStrategy: () => null,
  sentinelRetryStrategy: () => null,
  failoverDetector: false,
};

/**
 * Finds out why a server refuses connections. A full or protected server sends each new client an error, and closes the
 * connection. A client that has already sent several commands often gets a socket error instead of that message. So the
 * probe connects once more and listens, and only then sends commands, one at a time.
 */
export class RefusalProbe {
  /** The server's error, or why the connection failed. Undefined if the probe found nothing. */
  readonly reason: Promise<Error | undefined>;
  /** Whether the server has replied to a command, which rules out a TLS mismatch. */
  hasReplied = false;
  private readonly redis: Redis;
  private timer: NodeJS.Timeout | undefined;

  constructor(client: Redis) {
    const redis = client.duplicate(MUTE);
    this.redis = redis;
    ignoreLateErrors(redis);
    const outcome = new Promise<Error | undefined>((resolve) => {
      let isSending = false;
      let awaitsInfo = false;
      const sendCommands = async (): Promise<void> => {
        isSending = true;
        const pong = await redis.call('ping').catch((error: unknown) => error);
        if (pong instanceof Error && !/^(NOAUTH|NOPERM) /.test(pong.message)) {
          if (pong.name === 'ReplyError') resolve(pong);
          return;
        }
        this.hasReplied = awaitsInfo = true;
        const info = await redis.call('info', 'replication').catch((error: unknown) => error);
        awaitsInfo = info instanceof Error && info.name !== 'ReplyError';
      };
      // ioredis reports an unsolicited reply as an error of its own.
      redis.on('error', (error) => isDisconnectNoise(error) || (isSending && isClosedByPeer(error)) || resolve(error));
      redis.on('connect', () => {
        redis.stream.once('data', (chunk: Buffer) => isSending || resolve(parseErrorReply(chunk)));
        this.timer = time.setTimeout(() => void sendCommands(), LISTEN_MS);
      });
      redis.on('end', () => resolve(awaitsInfo ? new Error(CLOSES_ON_INFO) : undefined));
    });
    const onTimeout = (): Error | undefined => (isAwaitingFirstReply(redis) ? silentServerError(redis) : undefined);
    this.reason = withTimeout(outcome, PROBE_MS, () => new Error('Nothing was said'))
      .catch(onTimeout)
      .finally(() => this.stop());
  }

  stop(): void {
    time.clearTimeout(this.timer);
    if (this.redis.status !== 'end') this.redis.disconnect();
  }
}

/** Parses the error that a server sends in the Redis protocol before it closes the connection. */
function parseErrorReply(chunk: Buffer): Error | undefined {
  const [, message] = /^-([^\r\n]+)/.exec(chunk.toString()) ?? [];
  return message === undefined ? undefined : new Error(message);
}
