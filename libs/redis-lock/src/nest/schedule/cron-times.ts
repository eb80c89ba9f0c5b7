import type { ModulesContainer } from '@nestjs/core';
import { isCronTime, NO_TICK, tickOf, type CronTimeLike, type ScheduledCall } from '../../client/tasks/tick.js';
import type { LockService } from '../service/lock.service.js';
import { scheduleOf, type CronMetadata } from './schedule.js';
import { now } from '../../shared/clock.js';

/** The part of `SchedulerRegistry` from @nestjs/schedule that we use. */
interface JobRegistry {
  getCronJobs(): ReadonlyMap<string, { readonly cronTime: unknown }>;
}

type CronTimeClass = new (cronTime: unknown, timeZone?: string, utcOffset?: number) => unknown;

/**
 * The schedules of `@Cron` methods. They're computed by the same package that runs the jobs. We get hold of it through
 * one of the application's jobs, because nothing else knows where it's installed. Without @nestjs/schedule, there are
 * none.
 */
export class CronTimes {
  private registry: JobRegistry | undefined;
  private readonly known = new WeakMap<CronMetadata, CronTimeLike | undefined>();

  constructor(private readonly modules: ModulesContainer) {}

  /** Whether there's a job yet. @nestjs/schedule creates them once the application has started. */
  get areKnown(): boolean {
    return this.anyJob() !== undefined;
  }

  /** The schedule of a method. For a job with a name, it's the current one. */
  of(cron: CronMetadata): CronTimeLike | undefined {
    const job = cron.name === undefined ? undefined : this.findRegistry()?.getCronJobs().get(cron.name);
    if (isCronTime(job?.cronTime)) return job.cronTime;
    const any = this.known.has(cron) ? undefined : this.anyJob();
    if (any) this.known.set(cron, likeThat(any.cronTime, cron));
    return this.known.get(cron);
  }

  private anyJob(): { readonly cronTime: CronTimeLike } | undefined {
    const [job] = this.findRegistry()?.getCronJobs().values() ?? [];
    return isCronTime(job?.cronTime) ? { cronTime: job.cronTime } : undefined;
  }

  private findRegistry(): JobRegistry | undefined {
    if (this.registry) return this.registry;
    for (const { providers } of this.modules.values()) {
      for (const { name, instance } of providers.values()) {
        const found = instance as Partial<JobRegistry> | null | undefined;
        if (name === 'SchedulerRegistry' && typeof found?.getCronJobs === 'function') {
          return (this.registry = found as JobRegistry);
        }
      }
    }
    return undefined;
  }
}

function likeThat(time: CronTimeLike, { cronTime, timeZone, utcOffset }: CronMetadata): CronTimeLike | undefined {
  const CronTime = time.constructor as CronTimeClass;
  const made = new CronTime(cronTime, timeZone, utcOffset);
  return isCronTime(made) ? made : undefined;
}

/** The schedules of an application's `@Cron` methods, by its lock service. */
export const cronTimesOf = new WeakMap<LockService, CronTimes>();

/** The tick that a call belongs to if it begins now. */
export function tickNow(locks: LockService, self: object, name: PropertyKey): ScheduledCall {
  const { cron, intervalMs } = scheduleOf(self, name);
  if (intervalMs !== undefined) return { tick: undefined, periodMs: intervalMs };
  const time = cron && cronTimesOf.get(locks)?.of(cron);
  return time ? tickOf(time, now().wall) : NO_TICK;
}
