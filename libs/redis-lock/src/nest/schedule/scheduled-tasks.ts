import type { Type } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { methodName } from '../locked/decorated-method.js';
import { methodLocksOf } from '../locked/method-locks.js';
import { scheduleOf, type Schedule } from './schedule.js';
import { shortestPeriod } from '../../client/tasks/guarded-task.js';
import type { ScheduledTask } from '../../client/tasks/scheduled-task.js';
import { CronTimes, cronTimesOf } from './cron-times.js';
import { classesIn, providersIn } from '../service/classes-in.js';
import type { LockService } from '../service/lock.service.js';
import { needsCron } from '../../client/tasks/task-options.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { isMock } from '../service/mocked-service.js';
import { TaskMethod } from './task-method.js';
import type { CronJobLike } from '../../client/tasks/task-watch.js';
import { injectedService } from '../locked/locked-method.js';

interface Task {
  readonly task: ScheduledTask;
  /** `Jobs.report`. */
  readonly method: string;
  readonly schedule: Schedule;
  readonly type: Type;
  readonly name: PropertyKey;
}

/**
 * Lets the locks of an instance know when its scheduled tasks are due. Logs a warning at startup if a task's name or
 * `minHold` looks like a mistake.
 */
export class ScheduledTasks {
  private readonly times: CronTimes;

  constructor(
    private readonly modules: ModulesContainer,
    private readonly locks: LockService,
    /** The name of the instance. */
    private readonly instance: string | undefined,
  ) {
    this.times = new CronTimes(modules);
    cronTimesOf.set(locks, this.times);
  }

  /** @throws LockArgumentError */
  start(): void {
    if (isMock(this.locks)) return;
    this.locks.tasks.findJob = (name): CronJobLike | undefined => this.times.jobNamed(name);
    for (const task of this.tasks()) this.register(task);
  }

  /**
   * Call it once @nestjs/schedule has created its jobs.
   * @throws LockWarningError
   */
  checkPeriods(): void {
    if (isMock(this.locks)) return;
    for (const { task, method, schedule } of this.tasks()) {
      const time = schedule.cron && this.times.of(schedule.cron);
      const periods = [schedule.intervalMs, time && shortestPeriod(time)];
      const tooLong = periods.map((ms) => task.warnOfSkippedTicks(this.locks.warnings, method, ms)).find(Boolean);
      if (tooLong) throw tooLong;
    }
  }

  private register({ task, method, schedule: { cron }, type, name }: Task): void {
    if (task.recovery && !cron) throw new LockArgumentError(needsCron(method), task.key.text);
    const singletons = this.singletonsOf(type);
    // Modules that aren't global can each have a service of the same name.
    const owner = singletons.find((each) => (injectedService(each, this.instance) ?? this.locks) === this.locks);
    if (!owner && singletons.length > 0) return;
    let isDelayed = Boolean(cron?.initialDelay) && !cron?.disabled;
    const job = (): CronJobLike | undefined => {
      const found = cron && this.times.jobOf(cron);
      // A job in its initial delay isn't stopped: its ticks are missed, like those before the node started.
      isDelayed &&= !(found?.isActive ?? found?.running);
      return isDelayed ? undefined : found;
    };
    TaskMethod.register(this.locks, task, { called: method, job, name, owner });
  }

  private singletonsOf(type: Type): object[] {
    return [...providersIn(this.modules)]
      .filter(([its, wrapper]) => its === type && wrapper.isDependencyTreeStatic() && !wrapper.isTransient)
      .map(([, { instance }]) => instance as object);
  }

  private *tasks(): Generator<Task> {
    for (const type of classesIn(this.modules)) {
      for (const [name, locks] of methodLocksOf(type)) {
        for (const { task, instance } of locks) {
          if (!task || instance !== this.instance) continue;
          const schedule = scheduleOf(type.prototype as object, name);
          yield { task, method: methodName(type, name), schedule, type, name };
        }
      }
    }
  }
}
