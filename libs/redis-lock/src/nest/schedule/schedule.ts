import 'reflect-metadata';

// The metadata that @nestjs/schedule puts on methods. The package doesn't have to be installed.
const CRON = 'SCHEDULE_CRON_OPTIONS';
const INTERVAL = 'SCHEDULE_INTERVAL_OPTIONS';
const TIMEOUT = 'SCHEDULE_TIMEOUT_OPTIONS';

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
export interface Schedule {
  readonly cron: CronMetadata | undefined;
  readonly intervalMs: number | undefined;
}

/** What `@Cron` and `@Interval` say about a method, whether they're above or below this library's decorators. */
export function scheduleOf(target: object, name: PropertyKey): Schedule {
  const method: unknown = Reflect.get(target, name);
  if (typeof method !== 'function') return { cron: undefined, intervalMs: undefined };
  const interval = Reflect.getMetadata(INTERVAL, method) as { timeout?: number } | undefined;
  return { cron: Reflect.getMetadata(CRON, method) as CronMetadata | undefined, intervalMs: interval?.timeout };
}

/** Whether @nestjs/schedule calls a method itself. */
export function isScheduled(target: object, name: PropertyKey): boolean {
  const method: unknown = Reflect.get(target, name);
  return typeof method === 'function' && [CRON, INTERVAL, TIMEOUT].some((key) => Reflect.hasMetadata(key, method));
}
