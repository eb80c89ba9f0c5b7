import type { Feature } from '../feature.js';
import { listing, forcedRelease } from './admin.js';
import { cluster } from './cluster.js';
import { locks } from './locks.js';
import { listenerCount, messages } from './messages.js';
import { queue } from './queue.js';
import { redlockMessages, redlockServer } from './redlock.js';
import { replicas } from './replicas.js';
import { fencedWrites, results } from './results.js';
import { sharedHolds } from './shared-holds.js';
import { readWrite, semaphores } from './shares.js';

/** Everything that a server can support, in the order of the report. */
export const FEATURES: readonly Feature[] = [
  locks,
  queue,
  messages,
  listenerCount,
  semaphores,
  readWrite,
  fencedWrites,
  results,
  sharedHolds,
  listing,
  forcedRelease,
  replicas,
  redlockServer,
  redlockMessages,
  cluster,
];
