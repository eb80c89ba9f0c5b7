import { detailsOf, isLockError, LockUnavailableError } from '../../../shared/lock.errors.js';
import { unwrapScriptError } from './script-errors.js';

/** One kind of Redis error reply: how its text begins, what it means, and how to handle it. */
interface KnownError {
  readonly begins: RegExp;
  readonly meaning: string;
  /** Undefined if you can only wait, or if no remedy is known. */
  readonly remedy: string | undefined;
  /** The problem is transient. */
  readonly retryable: boolean;
  /** A script may have run in part. */
  readonly mayHaveRun: boolean;
}

function transient(begins: RegExp, meaning: string, remedy?: string): KnownError {
  return { begins, meaning, remedy, retryable: true, mayHaveRun: false };
}

function permanent(begins: RegExp, meaning: string, remedy?: string): KnownError {
  return { begins, meaning, remedy, retryable: false, mayHaveRun: true };
}

/** What twemproxy does with INFO, TIME, SCRIPT, PUBLISH and every other command that it doesn't know. */
export const CLOSES_ON_INFO = 'it responds to PING but closes the connection on INFO, as twemproxy does';

const NO_CLUSTER = permanent(
  /^ERR This instance has cluster support disabled/,
  'this Redis is not a Cluster',
  'connect to it without { cluster: … } (see docs/redis-setups.md)',
);

const CROSS_SLOT: KnownError = {
  ...permanent(
    /^(ERR )?CROSSSLOT |^ERR .*keys must (be )?in same slot/,
    'this Redis puts the keys of one lock into different slots',
    'let it hash keys by their {tags}, and use neither a Cluster nor a sharded database as a Redlock node',
  ),
  mayHaveRun: false,
};

/** The replies to WAIT of a master that is demoted during the command, or just before. */
const DEMOTED = /^(UNBLOCKED|ERR WAIT cannot be used with) /;

const DENIED = /^(NOPERM |ERR The user executing the script can't |ERR ACL failure in script)/;

const KNOWN_ERRORS: readonly KnownError[] = [
  transient(/^LOADING /, 'Redis is still loading its data'),
  transient(/^BUSY /, 'Redis is busy with a long-running script'),
  transient(/^READONLY /, 'this Redis is a replica', 'connect to the master'),
  transient(DEMOTED, 'this Redis became a replica before its replicas acknowledged the lock'),
  transient(/^MASTERDOWN /, 'Redis lost its master'),
  transient(/^NOREPLICAS /, 'Redis refuses writes because too few replicas are connected'),
  transient(/^OOM /, 'Redis is out of memory', 'raise maxmemory'),
  // Dragonfly checks each command of a script, even after the first write.
  { ...transient(/^ERR Out of memory/, 'Redis is out of memory', 'raise maxmemory'), mayHaveRun: true },
  transient(/^MISCONF /, 'Redis refuses writes because it cannot save its data'),
  transient(
    /^ERR max number of clients/,
    'Redis has reached its connection limit',
    'raise maxclients, or close other connections',
  ),
  transient(/^DENIED /, 'Redis is in protected mode and rejects remote connections', 'set a password'),
  transient(
    /^CLUSTERDOWN /,
    "the Cluster is not serving this key's slot",
    'if this persists, run redis-cli --cluster check',
  ),
  transient(/^TRYAGAIN /, "this key's slot is moving to another Cluster node"),
  {
    // The script deleted a key and then kept using it, which a node doesn't allow while it migrates the slot away.
    ...transient(
      /^ERR (Lua s|S)cript attempted to access (a non local key|keys that do not hash)/,
      "this key's slot moved while a script was running",
    ),
    mayHaveRun: true,
  },
  {
    ...permanent(
      /^(MOVED|ASK) /,
      'this Redis is a Cluster node',
      'connect to it as a Cluster (see docs/redis-setups.md)',
    ),
    mayHaveRun: false,
  },
  permanent(DENIED, 'the Redis user lacks a permission', 'see the ACL in docs/redis-setups.md'),
  permanent(
    /^ERR Unknown (\w+ )?command called from (Lua )?script/i,
    'this Redis lacks a command that locks need',
    'see the ACL in docs/redis-setups.md for the list',
  ),
  permanent(/^ERR .*command [`'"]?eval/i, 'this Redis does not support scripts, which locks need'),
  permanent(
    /^ERR This Redis command is not allowed from script/,
    'this Redis does not let scripts run a command that locks need, such as TIME',
    'upgrade it, or use another server for the locks',
  ),
  permanent(
    /^ERR bad lua script for redis cluster/,
    'the Redis proxy rejects the lock scripts',
    'turn its script check off (see docs/redis-setups.md)',
  ),
  permanent(new RegExp(`^${CLOSES_ON_INFO}`), 'this proxy is not supported', 'connect to Redis directly'),
  CROSS_SLOT,
  NO_CLUSTER,
  permanent(/^ERR .*command [`'"]?cluster/i, "this Redis does not report the Cluster's slot map"),
  permanent(/^WRONGPASS /, 'Redis rejected the password', 'check the credentials'),
  permanent(/^NOAUTH /, 'Redis requires a password', 'add one to the connection'),
];

const UNREACHABLE = 'Redis is unreachable';

const REFUSED = permanent(/^[A-Z]+ /, 'Redis refused the command');

const RECOVERING = /^(LOADING|READONLY|MASTERDOWN|CLUSTERDOWN|TRYAGAIN) /;

const REFUSALS: readonly RegExp[] = [
  /^NOPERM /,
  /^(ERR )?un(known|supported) (sub)?command/i,
  /^ERR command .* not (support|allowed)/i,
  /^ERR no permission/i,
  // Envoy's reply to a command without arguments that it doesn't know.
  /^invalid request$/,
];

/**
 * Converts the error of a command into our own error, with the original as its cause.
 * @param disconnectCause why the connection broke, if it did and the reason is known.
 */
export function toUnavailable(key: string, error: unknown, disconnectCause?: Error): LockUnavailableError {
  if (error instanceof LockUnavailableError) return error;
  if (isDisconnectNoise(error)) {
    const why = disconnectCause ? `: ${disconnectCause.message}` : '';
    return new LockUnavailableError(key, `${UNREACHABLE} (the connection was lost${why})`, {
      cause: disconnectCause,
      summary: UNREACHABLE,
    });
  }
  const text = detailsOf(error);
  const known = findKnownError(text) ?? (REFUSED.begins.test(text) ? REFUSED : undefined);
  if (!known) return new LockUnavailableError(key, `${UNREACHABLE} (${text})`, { cause: error, summary: UNREACHABLE });
  const { retryable, mayHaveRun } = known;
  const recovering = RECOVERING.test(unwrapScriptError(text)) || DEMOTED.test(text);
  const options = { cause: error, retryable, mayHaveRun, recovering, summary: explain(known) };
  return new LockUnavailableError(key, `${options.summary} (${text})`, options);
}

/** The error for a missing connection. It's always retryable, because connecting is retried forever. */
export function notConnectedError(key: string, reason: unknown): LockUnavailableError {
  const text = reason === undefined ? '' : ` (${detailsOf(reason)})`;
  const known = findKnownError(detailsOf(reason));
  const summary = known ? explain(known) : UNREACHABLE;
  return new LockUnavailableError(key, summary + text, { cause: reason, mayHaveRun: false, summary });
}

/** The error for a caller that timed out before the first connection was made, when nothing points to a fault. */
export function stillConnectingError(key: string): LockUnavailableError {
  return new LockUnavailableError(key, 'the connection to Redis is still being made', {
    mayHaveRun: false,
    premature: true,
  });
}

/** The error if no node of a Cluster is known. A server that refuses to list the nodes is a permanent failure. */
export function noClusterNodeError(key: string, reason: Error | undefined): LockUnavailableError {
  if (!reason) return stillConnectingError(key);
  const text = detailsOf(reason);
  const refusal = isRefusal(reason) || NO_CLUSTER.begins.test(text) ? (findKnownError(text) ?? REFUSED) : undefined;
  const summary = refusal ? explain(refusal) : 'no Cluster node is reachable';
  return new LockUnavailableError(key, `${summary} (${text})`, {
    cause: reason,
    mayHaveRun: false,
    retryable: !refusal,
    summary,
  });
}

/** Explains an error reply of Redis, with its remedy. Returns undefined if the error isn't a reply. */
export function explainRedisError(error: unknown): string | undefined {
  const text = detailsOf(error);
  const known = findKnownError(text) ?? (REFUSED.begins.test(text) ? REFUSED : undefined);
  return known && explain(known);
}

/** Whether Redis replied with an error that lasts until an operator fixes it, such as a wrong password. */
export function isPermanentReply(error: unknown): boolean {
  const text = detailsOf(isLockError(error) ? error.cause : error);
  return findKnownError(text)?.retryable === false;
}

/**
 * Whether a forced release or an action on a task was refused, and so won't take effect. A missing connection isn't a
 * refusal: its error says nothing about what was sent before.
 */
export function wasRefused(error: LockUnavailableError): boolean {
  if (isPermanentReply(error)) return true;
  return !error.mayHaveRun && (!error.retryable || explainRedisError(error.cause) !== undefined);
}

/** Whether the Redis user lacks a permission. */
export function isDenied(error: unknown): boolean {
  return DENIED.test(unwrapScriptError(detailsOf(error)));
}

/** The message of a server that refuses connections, for the log, with the remedy if one is known. */
export function withRemedy({ message }: Error): string {
  const known = findKnownError(message);
  return known?.remedy ? `${message} (${explain(known)})` : message;
}

/**
 * Whether a command is unavailable: forbidden to this user, renamed, or unknown to a Redis-compatible service. Each of
 * them words the error differently.
 */
export function isRefusal(error: unknown): error is Error {
  return error instanceof Error && REFUSALS.some((begins) => begins.test(error.message));
}

/** Whether WAIT is unavailable. Some Redis-compatible servers know the command, but reject its arguments. */
export function refusesWait(error: unknown): error is Error {
  return (
    isRefusal(error) || (error instanceof Error && REFUSED.begins.test(error.message) && !findKnownError(error.message))
  );
}

/**
 * Whether ioredis is only reporting its own cleanup after a lost connection. Such an error gives neither the cause nor
 * a remedy, and names options that we set.
 */
export function isDisconnectNoise(error: unknown): boolean {
  return (
    error instanceof Error &&
    /enableOfflineQueue|maxRetriesPerRequest|^Connection is closed|due to connection close|queue state error/.test(
      error.message,
    )
  );
}

/** Whether a script was refused before it ran, because its keys are in several slots. */
export function isCrossSlot(error: unknown): boolean {
  return CROSS_SLOT.begins.test(detailsOf(error));
}

/** An error reply of Redis, with the command that caused it. */
interface CommandError extends Error {
  readonly command?: { readonly name: string; readonly args: readonly unknown[] };
}

/** Whether the server refused the connection's database. ioredis reports that, and continues in database 0. */
export function isSelectError(error: CommandError): boolean {
  return error.command?.name === 'select';
}

/** Why this connection must not be used for locks: clients in the right database wouldn't see them. */
export function describeSelectError({ command, message }: CommandError): string | undefined {
  // A Cluster has only one database.
  if (/cluster mode/.test(message)) return undefined;
  const remedy = `grant SELECT to this user, or correct the connection's "db"`;
  return `Redis refuses database ${String(command?.args[0])}; ${remedy} (${message.trim()})`;
}

function explain({ meaning, remedy }: KnownError): string {
  return remedy ? `${meaning}; ${remedy}` : meaning;
}

function findKnownError(text: string): KnownError | undefined {
  return KNOWN_ERRORS.find(({ begins }) => begins.test(unwrapScriptError(text)));
}
