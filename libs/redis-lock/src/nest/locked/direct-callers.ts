import 'reflect-metadata';
import type { Type } from '@nestjs/common';

/** A decorator whose package calls a method without interceptors. None of these packages has to be installed. */
export interface DirectCaller {
  readonly decorator: string;
  readonly dependency: string;
  /** The private metadata key that the decorator sets. `checkDirectCallers` verifies it. */
  readonly key: string;
  /** For a class decorator, the method that is called. */
  readonly method?: string;
}

export const DIRECT_CALLERS: readonly DirectCaller[] = [
  { decorator: 'OnEvent', dependency: '@nestjs/event-emitter', key: 'EVENT_LISTENER_METADATA' },
  { decorator: 'Cron', dependency: '@nestjs/schedule', key: 'SCHEDULE_CRON_OPTIONS' },
  { decorator: 'Interval', dependency: '@nestjs/schedule', key: 'SCHEDULE_INTERVAL_OPTIONS' },
  { decorator: 'Timeout', dependency: '@nestjs/schedule', key: 'SCHEDULE_TIMEOUT_OPTIONS' },
  { decorator: 'Processor', dependency: '@nestjs/bullmq', key: 'bullmq:processor_metadata', method: 'process' },
  { decorator: 'CommandHandler', dependency: '@nestjs/cqrs', key: '__commandHandler__', method: 'execute' },
  { decorator: 'QueryHandler', dependency: '@nestjs/cqrs', key: '__queryHandler__', method: 'execute' },
  { decorator: 'EventsHandler', dependency: '@nestjs/cqrs', key: '__eventsHandler__', method: 'handle' },
];

/** Returns the decorator whose package calls this method without interceptors; undefined if none is known. */
export function findDirectCaller(type: Type, name: PropertyKey): string | undefined {
  const found = DIRECT_CALLERS.find((caller) => isCalledBy(caller, type, name));
  return found && `@${found.decorator}`;
}

export function isCalledBy({ key, method }: DirectCaller, type: Type, name: PropertyKey): boolean {
  if (method !== undefined) return method === name && Reflect.hasMetadata(key, type);
  const member: unknown = Reflect.get(type.prototype as object, name);
  return typeof member === 'function' && Reflect.hasMetadata(key, member);
}
