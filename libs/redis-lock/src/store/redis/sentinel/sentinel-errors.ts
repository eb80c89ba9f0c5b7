import type { Redis } from 'ioredis';
import type { Notices } from '../../../shared/warnings.js';

/** The event that a connection emits when one Sentinel fails although another one works. */
export const SENTINEL_DOWN = 'sentinelAway';

/** The event that a connection emits when a Sentinel doesn't let it listen. */
export const CHANNELS_DENIED = 'sentinelChannelsDenied';

/** Why a Sentinel didn't return the master's address. */
export class SentinelError extends Error {
  readonly at: string;

  constructor({ options: { host, port } }: Redis, what: string) {
    super(`the Sentinel at ${host}:${port} ${what}`);
    this.at = `${host}:${port}`;
  }
}

export function refusedError(client: Redis, { message }: Error): SentinelError {
  return new SentinelError(client, `does not report the master: ${message}`);
}

export function unreachableError(client: Redis, { message }: Error): SentinelError {
  const isOther = /^(Protocol error|Unknown RESP type)/.test(message);
  return new SentinelError(client, isOther ? 'does not respond like a Sentinel' : `cannot be reached: ${message}`);
}

export function closedError(client: Redis): SentinelError {
  return withTlsHint(client, 'closes the connection without responding; unless it is a proxy whose server is down');
}

export function silentError(client: Redis): SentinelError {
  return withTlsHint(client, 'accepts the connection but does not respond; unless it is hung');
}

function withTlsHint(client: Redis, what: string): SentinelError {
  const remedy = client.options.tls ? 'remove "sentinelTLS"' : 'set "sentinelTLS"';
  return new SentinelError(client, `${what}, a TLS mismatch is likely: ${remedy}`);
}

export function channelsDeniedError(channels: readonly string[]): Error {
  return new Error(
    'A Sentinel refuses a channel that announces failovers, so a planned failover can lose locks and results. ' +
      `Allow ${channels.map((each) => `&${each}`).join(' ')} in the ACL of every Sentinel, and then restart this ` +
      'node.',
  );
}

/** Has the words of ioredis, because `Reachability` also reads them from other connectors. */
export function noMasterError(retryMs: unknown, last: Error | undefined): Error {
  const next = typeof retryMs === 'number' ? `. Retrying from scratch after ${retryMs}ms` : ' and retry is disabled';
  return new Error(`All sentinels are unreachable${next}.${last ? ` Last error: ${last.message}` : ''}`);
}

/** Logs {@link SENTINEL_DOWN} once for each Sentinel, because they are retried again and again. */
export function warnOncePerSentinel(warnings: Notices): (error: SentinelError) => void {
  const reported = new Set<string>();
  return ({ at, message }) => {
    if (reported.has(at)) return;
    reported.add(at);
    warnings.warn('SENTINEL_UNREACHABLE', `A Sentinel is not responding, so the others are used: ${message}`);
  };
}
