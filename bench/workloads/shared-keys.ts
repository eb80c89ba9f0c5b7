// Callers of one process that share their keys, and all fit in.
import { readers } from '../competitors/read-write.ts';
import { permits } from '../competitors/semaphores.ts';
import { WORK_MS } from '../lib/callers.ts';
import type { Workload } from './index.ts';
import { onFreeKeys } from './own-keys.ts';

const SHARED_KEYS: [
  name: string,
  title: string,
  group: string,
  keys: number,
  callers: number,
  limit: number,
  holdMs: number,
][] = [
  [
    'semaphores-in-use',
    `16 semaphores of ${permits} permits, with 4 callers each`,
    'semaphore',
    16,
    64,
    permits,
    WORK_MS,
  ],
  ['semaphore-in-use', `One semaphore of ${permits} permits, with 4 callers`, 'semaphore', 1, 4, permits, WORK_MS],
  ['readers', '16 read locks, with 4 callers each', 'readers', 16, 64, readers, WORK_MS],
  ['coalesce', '64 callers share the runs of one key', 'coalesce', 1, 64, Infinity, 0],
];

export const sharedKeysWorkloads: Workload[] = SHARED_KEYS.map(
  ([name, title, group, keys, callers, limit, holdMs]) => ({
    name,
    title: holdMs > 0 ? `${title}, held ${holdMs} ms` : title,
    takes: (competitor) => competitor.group === group,
    staysWarm: true,
    run: (context) => onFreeKeys(context, callers, (caller) => `key:${caller % keys}`, { limit, holdMs }),
  }),
);
