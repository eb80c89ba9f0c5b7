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
  ['every 5 s while it is settled', { backoffStep: 3 }, 5_000, 0],
  ['at a tick', { nextTick: NOW + 100 }, 100, 0],
  ['for the check after it', { checkAt: NOW + 500 }, 500, 0],
  ['just after another schedule is due', { otherDueAt: NOW + 100 }, 600, 0],
  ['soon while a tick is pending', { checkAt: AT_NEXT_WAKE }, 500, 1],
  ['then less often', { checkAt: AT_NEXT_WAKE, backoffStep: 2 }, 2_000, 3],
  ['but at least every 5 s', { checkAt: AT_NEXT_WAKE, backoffStep: 9 }, 5_000, 10],
  ['while its job may yet appear', noJob, 500, 1],
  ['never for a settled interval', { ...noJob, policy: interval }, Infinity, 0],
  ['unless it has seen another schedule', { ...noJob, policy: interval, otherDueAt: NOW }, 500, 1],
])('A node wakes %s', (_rule, given, afterMs, backoffStep) => {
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
  ['at once after a change', { kind: 'changed' }, plain, Infinity, 0],
  ["after a recovering task's run", { kind: 'ended' }, recovering, Infinity, 500],
  ['after its skipped call', { kind: 'skipped', tick: NOW }, recovering, Infinity, 500],
  ["not after a plain task's run", { kind: 'ended' }, plain, Infinity, undefined],
  ['unless there is another schedule', { kind: 'ended' }, plain, NOW, 500],
  ['not after its skipped tick', { kind: 'skipped', tick: NOW, error }, plain, Infinity, undefined],
  ['after a busy interval', { kind: 'skipped', tick: undefined, error }, interval, Infinity, 500],
])('A node checks %s', (_rule, event, policy, otherDueAt, delayMs) => {
  expect(checkDelayAfter(event, policy, otherDueAt)).toBe(delayMs);
});

test.each<[string, Partial<WakeFacts>, boolean]>([
  ['while its job has a tick to come', {}, true],
  ['while a stopped job has a pending tick', { job: 'stopped', checkAt: AT_NEXT_WAKE }, true],
  ['until it has told the others of the stop', { job: 'stopped', otherDueAt: NOW }, true],
  ['no longer', { job: 'stopped' }, false],
  ['not if it never had a job', { ...noJob, checkAt: AT_NEXT_WAKE }, false],
  ['unless it may have to recover', { ...noJob, checkAt: AT_NEXT_WAKE, policy: recovering }, true],
])('A task that the application has dropped stays %s', (_rule, given, stays) => {
  expect(mustStayAlive({ ...settled, ...given })).toBe(stays);
});

test.each([
  ['a node with its own schedule', { at: NOW, schedule: 'own' }, true, 0, [NOW + 9]],
  ['a node whose job has stopped', undefined, true, 0, [NOW + 9]],
  ['no node that has stored the stop since', undefined, true, NOW + 9, []],
  ['no node whose job never ran', undefined, false, 0, []],
])("Another schedule's tick concerns %s", (_rule, own, hasBeenActive, stoppedAt, due) => {
  const settings = { pauses: [], stoppedAt, declared: { at: NOW, schedule: 'other', nextTick: NOW + 9 } };
  expect([...otherSchedulesDue({ record: NO_RECORD, settings }, { own, hasBeenActive }, NOW).values()]).toEqual(due);
});
