import type { AbstractConnector, Redis } from 'ioredis';
import { time } from '../../../shared/time.js';
import { hidePassword } from './hide-password.js';
import { renewalDelayMs, type Login, type Secret } from './login.js';

/**
 * Makes a client that hasn't connected yet fetch a secret each time it connects. ioredis has no option for that, so
 * this patches two methods of its connector: `connect` waits for the secret before it opens the socket, and
 * `disconnect` cancels that wait.
 */
export function authenticate(redis: Redis, getSecret: () => Promise<Secret | undefined>): void {
  const { connector } = redis as unknown as { connector?: AbstractConnector };
  // A mock of ioredis has no connector.
  if (!connector) return;
  const connect = connector.connect.bind(connector);
  const disconnect = connector.disconnect.bind(connector);
  let cancelConnect: (() => void) | undefined;
  /** Whether an earlier connect may have left the connector listening to Sentinels. */
  let needsDisconnect = false;

  const openSocket = (secret: Secret | undefined, emit: Parameters<typeof connect>[0]): ReturnType<typeof connect> => {
    if (secret && redis.condition) redis.condition.auth = toAuthArgs(redis, secret);
    needsDisconnect = true;
    return connect(emit);
  };
  /** Only once, because each call adds a listener to the old socket. */
  const disconnectOnce = (): void => {
    if (!needsDisconnect) return;
    needsDisconnect = false;
    disconnect();
  };

  connector.disconnect = () => {
    cancelConnect?.();
    disconnect();
  };
  connector.connect = async (emit) =>
    new Promise((resolve, reject) => {
      let isCancelled = false;
      cancelConnect = () => {
        isCancelled = true;
        reject(new Error('Connection is closed.'));
      };
      const onSecret = (secret: Secret | undefined): void => {
        if (!isCancelled) resolve(openSocket(secret, emit));
      };
      const onFailure = (error: Error): void => {
        if (!isCancelled) disconnectOnce();
        reject(error);
      };
      getSecret().then(onSecret).catch(onFailure);
    });
}

/** Like {@link authenticate}, but an open connection also logs in again before its secret expires. */
export function stayAuthenticated(redis: Redis, login: Login): void {
  let used: Secret | undefined;
  let timer: NodeJS.Timeout | undefined;
  const renewLater = (): void => {
    time.clearTimeout(timer);
    timer = time.setTimeout(() => void renew(), renewalDelayMs(used)).unref();
  };
  const renew = async (): Promise<void> => {
    const { stream } = redis;
    const isOpen = (): boolean => redis.stream === stream && redis.status === 'ready';
    try {
      const secret = await login.fresh();
      if (!isOpen()) return;
      if (secret && (secret.password !== used?.password || secret.username !== used.username)) {
        // Redis accepts no AUTH from a subscriber, so reconnect. Waiting callers poll again once it's back.
        if (redis.condition?.subscriber) return redis.disconnect(true);
        await redis.call('auth', [toAuthArgs(redis, secret)].flat());
      }
      used = secret;
      login.reportRenewal();
    } catch (error) {
      hidePassword(error as Error);
      if (isOpen()) login.reportRenewal(error as Error);
    }
    if (isOpen()) renewLater();
  };
  authenticate(redis, async () => (used = await login.freshOrLast()));
  redis.on('error', ({ message }: Error) => message.startsWith('WRONGPASS') && login.onRefused());
  redis.on('ready', renewLater);
  redis.on('close', () => time.clearTimeout(timer));
}

function toAuthArgs({ options }: Redis, { username, password }: Secret): string | [string, string] {
  const user = username || options.username;
  return user ? [user, password] : password;
}
