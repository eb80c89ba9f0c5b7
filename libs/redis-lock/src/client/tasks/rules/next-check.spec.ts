import { expect, test } from '@jest/globals';
import { LockBusyError } from '../../../shared/lock.errors.js';
import { NO_RECORD } from '../data/task-record.js';
import type { TaskPolicy } from './model.js';
import {
  checkDelayAfter,
  decideWake,
  isCheckDue,
  mustStayAlive,
  otherSchedulesDue,
  AT_NEXT_WAKE,
  settledUntil,
  type TaskEvent,
  type WakeFacts,
} from './next-check.js';

const NOW = 1_000_000;
const [plain, recovering, interval] = [{}, { recovery: {} }, { intervalMs: 1 }] as [TaskPolicy, TaskPolicy, TaskPolicy];
const settled: WakeFacts = {
  policy: plain,
  job: 'active',
  nextTick: NOW + 60_000,
  checkAt: NOW + 60_500,
  otherDueAt: Infinity,
  wokeAt: NOW,
  backoffStep: 0,
};
const noJob = { job: 'none', nextTick: Infinity, checkAt: Infinity } as const;

test.each<[string, Partial<WakeFacts>, afterMs: number, backoffStep: number]>([
  ['wakes every 5 s while it is settled', { backoffStep: 3 }, 5_000, 0],
  ['wakes at a tick', { nextTick: NOW + 100 }, 100, 0],
  ['wakes for the check after a tick', { checkAt: NOW + 500 }, 500, 0],
  ['wakes just after another schedule is due', { otherDueAt: NOW + 100 }, 600, 0],
  ['wakes soon while a tick is pending', { checkAt: AT_NEXT_WAKE }, 500, 1],
  ['backs off while a tick stays pending', { checkAt: AT_NEXT_WAKE, backoffStep: 2 }, 2_000, 3],
  ['backs off to at most 5 s', { checkAt: AT_NEXT_WAKE, backoffStep: 9 }, 5_000, 10],
  ['wakes while its job may still appear', noJob, 500, 1],
  ['never wakes for a settled interval', { ...noJob, policy: interval }, Infinity, 0],
  ['wakes for an interval whose check has failed', { ...noJob, policy: interval, checkAt: AT_NEXT_WAKE }, 500, 1],
  ['wakes for an interval if it has seen another schedule', { ...noJob, policy: interval, otherDueAt: NOW }, 500, 1],
])('A node %s', (_rule, given, afterMs, backoffStep) => {
  expect(decideWake({ ...settled, ...given }, NOW, () => 1)).toEqual({ wakeAt: NOW + afterMs, backoffStep });
});

test.each<[string, Partial<WakeFacts>, hasJobChanged: boolean, boolean]>([
  ['sends nothing while it is settled', {}, false, false],
  ['checks if its job has changed', {}, true, true],
  ['checks while a tick is pending', { checkAt: AT_NEXT_WAKE }, false, true],
  ['checks if its clock was set back', { wokeAt: NOW + 1 }, false, true],
  ['checks after another schedule was due', { otherDueAt: NOW - 500 }, false, true],
])('A node that wakes %s', (_rule, given, hasJobChanged, isDue) => {
  expect(isCheckDue({ ...settled, ...given }, hasJobChanged, NOW)).toBe(isDue);
});

test.each([
  ['active', 60_500],
  ['stopped', 60_000],
  ['none', Infinity],
] as const)('A settled node whose job is %s checks again after %d ms', (job, ms) => {
  expect(settledUntil({ ...settled, job })).toBe(NOW + ms);
});

const error = new LockBusyError('scheduler:export', 'it is held', undefined);
test.each<[string, TaskEvent, TaskPolicy, otherDueAt: number, number | undefined]>([
  ['checks at once after a change', { kind: 'changed' }, plain, Infinity, 0],
  ["checks after a recovering task's run", { kind: 'ended' }, recovering, Infinity, 500],
  ["checks after a recovering task's skipped call", { kind: 'skipped', tick: NOW }, recovering, Infinity, 500],
  ["does not check after a plain task's run", { kind: 'ended' }, plain, Infinity, undefined],
  ["checks after a plain task's run if there is another schedule", { kind: 'ended' }, plain, NOW, 500],
  ["does not check after a plain task's skip", { kind: 'skipped', tick: NOW, error }, plain, Infinity, undefined],
  ['checks after a busy interval', { kind: 'skipped', tick: undefined, error }, interval, Infinity, 500],
])('On a task event, a node %s', (_rule, event, policy, otherDueAt, delayMs) => {
  expect(checkDelayAfter(event, policy, otherDueAt)).toBe(delayMs);
});

test.each<[string, Partial<WakeFacts>, boolean]>([
  ['stays alive while its job has a future tick', {}, true],
  ['stays alive while a stopped job has a pending tick', { job: 'stopped', checkAt: AT_NEXT_WAKE }, true],
  ['stays alive until it has told other nodes that its job stopped', { job: 'stopped', otherDueAt: NOW }, true],
  ['does not stay alive once its job has stopped and nothing is pending', { job: 'stopped' }, false],
  ['does not stay alive if it never had a job', { ...noJob, checkAt: AT_NEXT_WAKE }, false],
  [
    'stays alive without a job if it may have to recover',
    { ...noJob, checkAt: AT_NEXT_WAKE, policy: recovering },
    true,
  ],
  ['does not stay alive without a job once there is nothing to recover', { ...noJob, policy: recovering }, false],
])('A task that the application has dropped %s', (_rule, given, stays) => {
  expect(mustStayAlive({ ...settled, ...given })).toBe(stays);
});

test.each([
  ['concerns a node with its own schedule', { at: NOW, schedule: 'own' }, true, 0, [NOW + 9]],
  ['concerns a node whose job has stopped', undefined, true, 0, [NOW + 9]],
  ['does not concern a node that has since recorded its job as stopped', undefined, true, NOW + 9, []],
  ['does not concern a node whose job never ran', undefined, false, 0, []],
])("Another schedule's tick %s", (_rule, own, hasBeenActive, stoppedAt, due) => {
  const settings = { pauses: [], stoppedAt, declared: { at: NOW, schedule: 'other', nextTick: NOW + 9 } };
  expect([...otherSchedulesDue({ record: NO_RECORD, settings }, { own, hasBeenActive }, NOW).values()]).toEqual(due);
});
