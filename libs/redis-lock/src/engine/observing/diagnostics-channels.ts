import { channel, tracingChannel } from 'node:diagnostics_channel';
import type {
  Acquired,
  AcquireTelemetry,
  ClientTelemetry,
  HoldTelemetry,
  ObservedLock,
} from '../../shared/telemetry.js';

const acquire = tracingChannel<unknown, object>('nestjs-redis-lock:acquire');
const hold = tracingChannel<unknown, object>('nestjs-redis-lock:hold');
const waiting = channel('nestjs-redis-lock:waiting');
const renewal = channel('nestjs-redis-lock:renewal');
const task = channel('nestjs-redis-lock:task');
const tick = channel('nestjs-redis-lock:tick');
const command = channel('nestjs-redis-lock:command');

/** Whether anybody listens to what locks do. */
export function hasLockSubscribers(): boolean {
  return acquire.hasSubscribers || hold.hasSubscribers || waiting.hasSubscribers || renewal.hasSubscribers;
}

/** Whether anybody listens to what the store answers. */
export function hasCommandSubscribers(): boolean {
  return command.hasSubscribers;
}

/**
 * Publishes what locks do to Node's diagnostics channels. Nothing is built while nobody listens.
 * @param client the name of the client, which is part of every message.
 * @see https://nodejs.org/api/diagnostics_channel.html
 */
export function createChannelTelemetry(client: string): ClientTelemetry {
  return {
    acquiring: (lock) => (hasLockSubscribers() ? publishAcquire({ client, ...lock }) : undefined),
    renewed: (lock, error) => renewal.hasSubscribers && renewal.publish({ client, ...lock, error }),
    taskDue: (run) => task.hasSubscribers && task.publish({ client, ...run }),
    taskProblem: (problem) => tick.hasSubscribers && tick.publish({ client, ...problem }),
    answered: (storeCommand) => command.hasSubscribers && command.publish({ client, ...storeCommand }),
  };
}

interface Message extends ObservedLock {
  readonly client: string;
}

/** One message goes through all parts of a tracing channel. The outcome is added to it. */
function publishAcquire(lock: Message): AcquireTelemetry {
  const message: object = { ...lock };
  const settle = (outcome: object): void => {
    Object.assign(message, outcome);
    if ('error' in outcome) acquire.error.publish(message);
    acquire.asyncStart.publish(message);
    acquire.asyncEnd.publish(message);
  };
  acquire.start.publish(message);
  acquire.end.publish(message);
  return {
    waiting: () => waiting.publish(message),
    acquired: ({ path, waitedMs, fencingToken }) => {
      settle({ path, waitedMs, fencingToken });
      return hold.hasSubscribers ? publishHold(lock, fencingToken) : undefined;
    },
    refused: ({ error, waitedMs }) => settle({ error, waitedMs }),
  };
}

/** The work runs inside `asyncStart`, so stores that are bound to that channel are there for it. */
function publishHold(lock: Message, fencingToken: Acquired['fencingToken']): HoldTelemetry {
  const message: object = { ...lock, fencingToken };
  hold.start.publish(message);
  hold.end.publish(message);
  return {
    run: (work) => hold.asyncStart.runStores(message, work),
    ended: ({ outcome, heldMs, loss }) => {
      Object.assign(message, { outcome, heldMs }, loss && { error: loss });
      if (loss) hold.error.publish(message);
      hold.asyncEnd.publish(message);
    },
  };
}
