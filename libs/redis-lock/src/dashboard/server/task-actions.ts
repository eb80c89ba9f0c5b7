import { hostname } from 'node:os';
import { inspect } from 'node:util';
import { coreOf } from '../../client/core-of.js';
import type { LockClient } from '../../client/lock-client.js';
import type { RunTaskOptions } from '../../client/tasks/control/control-options.js';
import { PauseChangedError } from '../../client/tasks/control/seen-pause.js';
import type { TaskRequest, TaskResponse } from '../actions.js';

/** Runs, pauses or resumes a task. */
export async function controlTask(client: LockClient, request: TaskRequest, by: string): Promise<TaskResponse> {
  if (request.action === 'run') return run(client, request.task, { by, tick: request.tick });
  const { taskControl } = coreOf(client);
  try {
    if (request.action === 'resume') await taskControl.resume(request.task, { by }, request.seen);
    else await taskControl.pause(request.task, { by, until: request.until }, request.seen);
    return {};
  } catch (error) {
    if (error instanceof PauseChangedError) return { otherPause: error.pause };
    throw error;
  }
}

/** A run can outlast a proxy's timeout, so the response doesn't wait for it. The page reads the outcome from the record. */
async function run(client: LockClient, task: string, options: RunTaskOptions): Promise<TaskResponse> {
  const { taskControl, warnings } = coreOf(client);
  const started = await taskControl.start(task, options);
  if (typeof started === 'string') return {};
  const { host, pid, ended } = started;
  // Another node logs the error itself.
  if (host === hostname() && pid === process.pid)
    ended.catch((error: unknown) => warnings.warn('TASK_FAILED', `Task "${task}" failed: ${inspect(error)}`));
  return { started: { host, pid } };
}
