import { currentTask, findTask, runsByLock, type CurrentTask } from '../../client/tasks/current-task.js';
import { RegisteredTask } from '../../client/tasks/registered-task.js';
import type { ScheduledTask } from '../../client/tasks/scheduled-task.js';
import type { TaskSource } from '../../client/tasks/recorded-task.js';
import type { ScheduledCall } from '../../client/tasks/tick.js';
import { markReturn } from '../../engine/holding/after-commit.js';
import { findScope } from '../../engine/holding/scope.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import type { LockService } from '../service/lock.service.js';

interface MethodSource extends Omit<TaskSource, 'work'> {
  /** The provider; undefined if it has no single instance. */
  readonly owner: object | undefined;
  readonly name: PropertyKey;
}

/** A `@CronLocked` method of a running application. */
export class TaskMethod {
  private static readonly all = new WeakMap<LockService, Map<ScheduledTask, TaskMethod>>();
  private readonly registered: RegisteredTask;
  /** The runs that the library has started, each with the method's own result once the call has reached it. */
  private readonly started: WeakMap<CurrentTask, Promise<unknown> | undefined>;

  private constructor(locks: LockService, task: ScheduledTask, source: MethodSource) {
    // Subclasses that inherit the method share its task, and their calls all reach the last one.
    this.started = TaskMethod.of(locks, task)?.started ?? new WeakMap();
    this.registered = new RegisteredTask(locks, task, {
      ...source,
      work: async (): Promise<unknown> => this.invoke(source),
    });
  }

  /** @throws LockArgumentError if the store doesn't support the task's options. */
  static register(locks: LockService, task: ScheduledTask, source: MethodSource): void {
    const methods = TaskMethod.all.get(locks) ?? new Map<ScheduledTask, TaskMethod>();
    TaskMethod.all.set(locks, methods.set(task, new TaskMethod(locks, task, source)));
  }

  /** Undefined until the application has started, and outside an application. */
  static of(locks: LockService, task: ScheduledTask): TaskMethod | undefined {
    return TaskMethod.all.get(locks)?.get(task);
  }

  /** Handles a call of the method. One that the library has made already has the lock. */
  async call(call: ScheduledCall, work: () => Promise<unknown>): Promise<unknown> {
    const run = findTask();
    if (!run || !this.started.has(run) || this.started.get(run)) return this.registered.call(call, work);
    const scope = findScope(({ handle }) => runsByLock.get(handle) === run);
    // A transaction decorator above this one commits later, and one above that may swallow its failure.
    const result = Promise.resolve()
      .then(work)
      .finally(() => scope && markReturn(scope));
    this.started.set(run, result);
    return result;
  }

  /** Calls the method as the scheduler would, through the decorators above `@CronLocked` too. */
  private async invoke({ owner, name, called }: MethodSource): Promise<unknown> {
    if (!owner) {
      throw new LockArgumentError(
        `runTask can't call ${called}, because its provider isn't a singleton. Call the method instead.`,
        called,
      );
    }
    const run = currentTask();
    this.started.set(run, undefined);
    const result: unknown = await (Reflect.get(owner, name) as () => unknown).call(owner);
    if (!this.started.get(run)) {
      throw new LockArgumentError(
        `${called} did not run, because a decorator above @CronLocked did not pass the call on. Move that decorator ` +
          'below @CronLocked. To keep the task off some nodes, use the "disabled" option of @Cron.',
        called,
      );
    }
    // One of those decorators may have swallowed the error.
    await this.started.get(run);
    return result;
  }
}
