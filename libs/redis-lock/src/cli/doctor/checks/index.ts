import type { Check } from '../check.js';
import { CLUSTER_CHECKS } from './cluster.js';
import { SERVER_CHECKS } from './server.js';
import { DURABILITY_CHECKS } from './durability.js';
import { KEY_CHECKS } from './keys.js';
import { PERMISSION_CHECKS } from './permissions.js';
import { REDLOCK_CHECKS } from './redlock.js';
import { SENTINEL_CHECKS } from './sentinels.js';

/** Everything that the doctor checks once it is connected, in the order of its report. */
export const CHECKS: readonly Check[] = [
  ...SERVER_CHECKS,
  ...PERMISSION_CHECKS,
  ...DURABILITY_CHECKS,
  ...SENTINEL_CHECKS,
  ...CLUSTER_CHECKS,
  ...REDLOCK_CHECKS,
  ...KEY_CHECKS,
];
