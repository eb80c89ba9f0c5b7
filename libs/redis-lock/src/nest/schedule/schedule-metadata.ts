import 'reflect-metadata';

// The metadata that @nestjs/schedule puts on methods. The package doesn't have to be installed.
const CRON = 'SCHEDULE_CRON_OPTIONS';
const INTERVAL = 'SCHEDULE_INTERVAL_OPTIONS';
const TIMEOUT = 'SCHEDULE_TIMEOUT_OPTIONS';
const TYPE = 'SCHEDULER_TYPE';
const CRON_TYPE = 1;

/** What was passed to `@Cron`. */
export interface CronMetadata {
  readonly name?: string;
  readonly cronTime: unknown;
  readonly timeZone?: string;
  readonly utcOffset?: number;
  readonly disabled?: boolean;
  readonly initialDelay?: number;
}

/** When a method is due. */
export interface MethodSchedule {
  /** Undefined if @nestjs/schedule doesn't call the method. */
  readonly decorator?: '@Cron' | '@Interval' | '@Timeout';
  readonly cron?: CronMetadata;
  readonly intervalMs?: number | undefined;
}

/** The descriptors that `@CronLocked` has decorated, by task. A stub or an override may hide their methods. */
export const decoratedDescriptors = new WeakMap<object, PropertyDescriptor>();

/** Reads a method's schedule from the decorators of @nestjs/schedule, whether they're above or below ours. */
export function scheduleOf(target: object, name: PropertyKey): MethodSchedule {
  const method: unknown = Reflect.get(target, name);
  if (typeof method !== 'function') return {};
  const cron = Reflect.getMetadata(CRON, method) as CronMetadata | undefined;
  const interval = Reflect.getMetadata(INTERVAL, method) as { timeout?: number } | undefined;
  // Of several decorators on one method, the scheduler follows only the topmost.
  const type: unknown = Reflect.getMetadata(TYPE, method);
  if (cron && (type === CRON_TYPE || !interval)) return { decorator: '@Cron', cron };
  if (interval) return { decorator: '@Interval', intervalMs: interval.timeout };
  return Reflect.hasMetadata(TIMEOUT, method) ? { decorator: '@Timeout' } : {};
}
