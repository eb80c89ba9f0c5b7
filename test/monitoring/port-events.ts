import { LockBusyError, LockLostError } from '../../libs/redis-lock/src/shared/lock.errors.js';
import type {
  Acquired,
  AcquireTelemetry,
  ClientTelemetry,
  HoldTelemetry,
  LockTelemetry,
  ObservedClient,
  ObservedLock,
} from '../../libs/redis-lock/src/shared/telemetry.js';

export const healthy: ObservedClient = { name: 'default', problems: () => [], renewalLag: () => 0 };
export const order: ObservedLock = { key: 'order:7', template: 'order:<>', mode: 'lock' };
export const immediate: Acquired = { path: 'immediate', waitedMs: 1, behind: undefined, fencingToken: 9 };
export const released = { outcome: 'released', heldMs: 5, loss: undefined } as const;
export const busy = { error: new LockBusyError('order:7', undefined, undefined), waitedMs: 1, behind: undefined };

/** A client reports that a caller requests a lock. */
export function startAcquire(client: ClientTelemetry, lock = order): AcquireTelemetry {
  const acquisition = client.acquiring?.(lock);
  if (!acquisition) throw new Error('The telemetry does not observe this lock');
  return acquisition;
}

/** A client reports that a caller acquired a lock. */
export function acquire(client: ClientTelemetry, lock = order, how = immediate): HoldTelemetry {
  const hold = startAcquire(client, lock).acquired?.(how);
  if (!hold) throw new Error('The telemetry does not observe this lock');
  return hold;
}

/** A client reports one lock from its beginning to its end. */
export function oneLock(client: ClientTelemetry, lock = order, how = immediate): void {
  acquire(client, lock, how).ended?.(released);
}

/** A client reports every kind of event. */
export function everythingOnce(telemetry: LockTelemetry): void {
  const client = telemetry.observe(healthy);
  client.expected?.({ ...order, isTask: false });
  oneLock(client);
  oneLock(client, { ...order, isCandidate: true });
  client.acquiring?.({ ...order, isCandidate: true })?.waiting?.();
  startAcquire(client).refused?.({ ...busy, isExpected: false });
  acquire(client).ended?.({ outcome: 'lost', heldMs: 5, loss: new LockLostError('order:7', 'expired', 9) });
  for (const error of [undefined, new Error('No reply')]) {
    client.renewed?.(order, error);
    client.answered?.({ script: 'acquire', durationMs: 1, error });
  }
  client.taskDue?.({ template: 'report', outcome: 'run' });
  client.taskRecorded?.({ template: 'report', lastSuccess: Date.now(), runs: [] });
  client.taskDue?.({ template: 'report', outcome: 'skipped', code: 'LOCK_BUSY' });
}
