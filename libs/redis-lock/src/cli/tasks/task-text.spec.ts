import { expect, test } from '@jest/globals';
import { assessTask } from '../../client/tasks/control/task-health.js';
import type { RecordedRun, TaskStatus } from '../../shared/task-status.js';
import { Output } from '../output/output.js';
import { taskText } from './task-text.js';

const running = (second: number): RecordedRun => ({ at: 1, tick: second * 1_000, failed: false, host: 'a', pid: 1 });
const ok = (second: number): RecordedRun => ({ ...running(second), ms: 1 });
const failed = (second: number): RecordedRun => ({ ...ok(second), failed: true });
const retry = { tick: 1_000, attempt: 2, at: 9_000 };

/** The ticks of the printed runs and commands, in their order. */
function outline(outcomes: Parameters<typeof assessTask>[0]): string {
  const task = { name: 'report', ...outcomes, health: assessTask(outcomes) } as TaskStatus;
  const text = taskText(task, { flags: {}, output: new Output({ color: false }) });
  const lines = text.matchAll(/ (rerun|ok|failed|running)\b.*T00:00:0(\d)Z/g);
  return [...lines].map(([, what, second]) => `${what} ${second}`).join(', ');
}

test.each<[string, Parameters<typeof outline>[0], string]>([
  ['below each undone tick', { runs: [ok(3), failed(2), failed(1)] }, 'ok 3, failed 2, rerun 2, failed 1, rerun 1'],
  ['once for a tick that failed twice', { runs: [ok(2), failed(1), failed(1)] }, 'ok 2, failed 1, rerun 1, failed 1'],
  ['only in the summary for the last tick', { runs: [failed(1)] }, 'rerun 1, failed 1'],
  ['not for a tick that was rerun', { runs: [ok(1), failed(1)] }, 'ok 1, failed 1'],
  ['not for a tick that was done before it failed', { runs: [failed(1), ok(1)] }, 'failed 1, ok 1'],
  ['not for a tick that is running', { runs: [running(1), ok(2), failed(1)] }, 'running 1, ok 2, failed 1'],
  ['not for a tick that will be retried', { runs: [failed(1)], retry }, 'failed 1'],
])('prints the command for a rerun %s', (_, outcomes, expected) => {
  expect(outline(outcomes)).toBe(expected);
});
