import type { Notices } from '../../../shared/warnings.js';
import type { Handshake } from './handshake.js';
import { EVICTION_REMEDY, parseEvictionPolicy, parseMemory, ignoresMinReplicas } from './server-info.js';

/**
 * Warns about the problems that the handshake has found.
 * @param own logs warnings about this server's settings
 * @param dedupedWarnings logs warnings that apply to the whole service
 */
export function warnAboutServer({ info, noInfo }: Handshake, own: Notices, dedupedWarnings: Notices): void {
  const policy = parseEvictionPolicy(info);
  if (policy) {
    const refusal = parseMemory(info)
      ? ' While Redis evicts keys, idempotent calls that find no stored result throw LockUnavailableError. Turning ' +
        'this warning off lets those calls run, perhaps for the second time.'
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
  }
  if (ignoresMinReplicas(info)) {
    own.warn(
      'MIN_REPLICAS_IGNORED',
      'This Redis ignores min-replicas-to-write in scripts, so it grants locks even when it is cut off from its ' +
        'replicas. Upgrade to 6.2.7 or later, or use the option "replicas".',
    );
  }
}
