import { channel, tracingChannel } from 'node:diagnostics_channel';
import type {
  Acquired,
  AcquireTelemetry,
  ClientTelemetry,
  HoldTelemetry,
  ObservedLock,
} from '../../shared/telemetry.js';

const acquire = tracingChannel('nestjs-redis-lock:acquire');
const hold = tracingChannel('nestjs-redis-lock:hold');
const waiting = channel('nestjs-redis-lock:waiting');
const renewal = channel('nestjs-redis-lock:renewal');
const task = channel('nestjs-redis-lock:task');
const tick = channel('nestjs-redis-lock:tick');
const command = channel('nestjs-redis-lock:command');

/** Whether any of the channels about locks has a subscriber. */
export function hasLockSubscribers(): boolean {
  return acquire.hasSubscribers || hold.hasSubscribers || waiting.hasSubscribers || renewal.hasSubscribers;
}

/** Whether the channel about store commands has a subscriber. */
export function hasCommandSubscribers(): boolean {
  return command.hasSubscribers;
}

/**
 * Publishes lock activity to Node's diagnostics channels. No message is built for a channel without subscribers.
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

/** All events of a tracing channel share one message object, to which the outcome is added. */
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
    dropped: () => settle({ dropped: true }),
  };
}

/** The work runs inside `asyncStart`, so stores that are bound to that channel are available to the work. */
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
