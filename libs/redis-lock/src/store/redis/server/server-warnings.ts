import type { Notices } from '../../../shared/warnings.js';
import type { Ack, Handshake } from './handshake.js';
import { EVICTION_REMEDY, parseEvictionPolicy, parseMemory, ignoresMinReplicas } from './server-info.js';

/** The error texts for a lock with `replicas` if a command that it needs is unavailable. */
export const NO_WAIT = 'this Redis has no WAIT, which "replicas" needs; grant it to this user, or remove "replicas"';
export const NO_INFO =
  'this Redis has no INFO, which is needed to size a quorum; grant it to this user, or set "ack" to a number';

/**
 * Warns about the problems that the handshake has found.
 * @param acks the replica counts that locks will wait for
 * @param own logs warnings about this server's settings
 * @param dedupedWarnings logs warnings that apply to the whole service
 */
export function warnAboutServer(
  { info, noInfo, noWait }: Handshake,
  acks: readonly Ack[],
  own: Notices,
  dedupedWarnings: Notices,
): void {
  const policy = parseEvictionPolicy(info);
  if (policy) {
    const refusal = parseMemory(info)
      ? ' While it evicts, idempotent calls that find no stored result are refused. Turning this warning off lets ' +
        'them run, perhaps for the second time.'
      : '';
    own.warn(
      'EVICTION_ENABLED',
      `This Redis has maxmemory-policy ${policy}: when its memory is full it evicts locks and stored results. ` +
        EVICTION_REMEDY +
        refusal,
    );
  }
  if (info !== '' && !/^maxmemory_policy:\S/m.test(info)) {
    dedupedWarnings.warn(
      'EVICTION_ENABLED',
      'This Redis does not report its maxmemory-policy, so it may evict locks and stored results when its memory is full. ' +
        EVICTION_REMEDY,
    );
  }
  if (noInfo) {
    dedupedWarnings.warn(
      'EVICTION_ENABLED',
      `This Redis has no INFO (${noInfo.message.trim()}), so its eviction policy cannot be checked. ` + EVICTION_REMEDY,
    );
    if (acks.includes('quorum')) {
      dedupedWarnings.warn(
        'QUORUM_UNKNOWN',
        `Without INFO the quorum size is unknown, so every lock with "ack: 'quorum'" will be refused. Grant it ` +
          'to this user, or set "ack" to a number.',
      );
    }
  }
  if (ignoresMinReplicas(info)) {
    own.warn(
      'MIN_REPLICAS_IGNORED',
      'This Redis ignores min-replicas-to-write in scripts, so it grants locks even when it is cut off from its ' +
        'replicas. Upgrade to 6.2.7 or later, or use the option "replicas".',
    );
  }
  if (noWait) {
    dedupedWarnings.warn(
      'WAIT_UNAVAILABLE',
      `This Redis has no WAIT (${noWait.message.trim()}), so every lock with "replicas" will be refused. Grant ` +
        'it to this user, or remove "replicas" if your provider does not support it.',
    );
  }
}
