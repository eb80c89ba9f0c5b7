import { LockUnavailableError } from '../../../shared/lock.errors.js';

/** A Cluster node's reply to a command that it didn't run, but that may run elsewhere or later. */
export interface Redirection {
  readonly kind: 'MOVED' | 'ASK' | 'TRYAGAIN' | 'CLUSTERDOWN';
  /** `<host>:<port>` of the node that has the slot or is receiving it. Undefined if the reply names none. */
  readonly address: string | undefined;
}

/** Returns undefined if the error isn't a redirection. */
export function parseRedirection(error: unknown): Redirection | undefined {
  const cause = error instanceof LockUnavailableError ? error.cause : error;
  if (!(cause instanceof Error)) return undefined;
  const [, kind, address] = /^(MOVED|ASK|TRYAGAIN|CLUSTERDOWN)\b(?: \d+ (\S+:\d+))?/.exec(cause.message) ?? [];
  if (!kind) return undefined;
  return { kind: kind as Redirection['kind'], address: address?.startsWith(':') ? undefined : address };
}
