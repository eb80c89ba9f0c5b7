import type { ModulesContainer } from '@nestjs/core';
import { isCronTime, NO_TICK, tickOf, type CronTimeLike, type ScheduledCall } from '../../client/tasks/tick.js';
import type { LockService } from '../service/lock.service.js';
import { scheduleOf, type CronMetadata } from './schedule.js';
import { now } from '../../shared/clock.js';
import type { CronJobLike } from '../../client/tasks/task-watch.js';

/** The part of `SchedulerRegistry` from @nestjs/schedule that we use. */
interface JobRegistry {
  getCronJobs(): ReadonlyMap<string, CronJobLike>;
}

/** The part of its `SchedulerOrchestrator`, which alone knows the random name of a job that was given none. */
interface JobOrchestrator {
  readonly cronJobs?: Readonly<Record<string, { readonly options?: unknown }>>;
}

// Their methods identify the two, because bundlers rename classes.
const REGISTRY = ['getCronJobs', 'addCronJob', 'getTimeouts', 'doesExist'] as const;
const ORCHESTRATOR = ['addCron', 'mountCron'] as const;

type CronTimeClass = new (cronTime: unknown, timeZone?: string, utcOffset?: number) => unknown;

/**
 * The schedules of `@Cron` methods. They're computed by the same package that runs the jobs. We get hold of it through
 * one of the application's jobs, because nothing else knows where it's installed. Without @nestjs/schedule, there are
 * none.
 */
export class CronTimes {
  private registry: JobRegistry | undefined;
  private readonly names = new WeakMap<CronMetadata, string | undefined>();
  private readonly known = new WeakMap<CronMetadata, CronTimeLike | undefined>();

  constructor(private readonly modules: ModulesContainer) {}

  /** Whether there's a job yet. @nestjs/schedule creates them once the application has started. */
  get areKnown(): boolean {
    return this.anyJob() !== undefined;
  }

  /** The job that is registered under a name. */
  jobNamed(name: string | undefined): CronJobLike | undefined {
    return name === undefined ? undefined : this.findRegistry()?.getCronJobs().get(name);
  }

  /** The job of a method; undefined until it's created, and once it's deleted. */
  jobOf(cron: CronMetadata): CronJobLike | undefined {
    if (!this.names.has(cron) && this.areKnown) {
      const { cronJobs = {} } = (this.provider(ORCHESTRATOR) ?? {}) as JobOrchestrator;
      this.names.set(cron, cron.name || Object.keys(cronJobs).find((name) => cronJobs[name]?.options === cron));
    }
    return this.jobNamed(this.names.get(cron));
  }

  /** The current schedule of a method. */
  of(cron: CronMetadata): CronTimeLike | undefined {
    const job = this.jobOf(cron);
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
    return (this.registry ??= this.provider(REGISTRY) as JobRegistry | undefined);
  }

  private provider(methods: readonly [string, ...string[]]): unknown {
    for (const { providers } of this.modules.values()) {
      for (const { token, instance } of providers.values()) {
        const isIt = typeof token === 'function' && methods.every((method) => method in Object(token.prototype));
        // A test's mock may have only the first of them.
        if (isIt && methods[0] in Object(instance)) return instance;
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
