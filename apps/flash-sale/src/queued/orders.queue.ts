import type { JobsOptions, Queue } from 'bullmq';
import type { LockErrorCode } from 'nestjs-redis-lock';
import type { Reservation } from './reservation.js';

/** The name of the queue. */
export const ORDERS = 'orders';

export type OrdersQueue = Queue<Reservation, void, 'persist'>;

/** A job that didn't get its lock for one of these reasons is delayed, and keeps its attempts. */
export const TRY_LATER = new Set<LockErrorCode>(['LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_UNAVAILABLE', 'LOCK_SHUTDOWN']);

/** Orders survive a database outage of less than a minute. */
export const defaultJobOptions: JobsOptions = {
  attempts: 60,
  backoff: { type: 'fixed', delay: 1_000 },
  removeOnComplete: true,
};
