import { describe, expect, test } from '@jest/globals';
import { CronTime } from 'cron';
import type { RecordedRun } from '../../../shared/task-status.js';
import { NO_RECORD, type TaskRecord } from '../data/task-record.js';
import type { TaskSettings } from '../data/task-settings.js';
import type { Recovery } from '../data/task-options.js';
import { Schedule } from '../data/schedule.js';
import { decide, decideCheck, decideInspection } from './decide.js';
import type { CheckFacts, RunRequest, ScheduleView, TaskPolicy } from './model.js';

const [MINUTE, HOUR] = [60_000, 3_600_000];
const schedule = Schedule.of(new CronTime('0 * * * *', 'UTC'));
const at = (time: string): number => Date.parse(`2026-01-05T${time}Z`);
const clock = (ms = 0): string => new Date(ms).toISOString().slice(11, 16);
const [TWO, THREE] = [at('02:00'), at('03:00')];

interface Given extends Partial<Pick<CheckFacts, 'lock' | 'wasStopped' | 'ownRunAt' | 'watchUntil'>> {
  record?: Partial<TaskRecord>;
  settings?: Partial<TaskSettings>;
  view?: Partial<ScheduleView> | null;
  policy?: Partial<TaskPolicy>;
  recovery?: Partial<Recovery>;
  request?: RunRequest;
}

/** An hourly task that is settled up to its tick of 01:00, on a node that has just started. */
function facts(time: string, { record, settings, view, policy, recovery, ...rest }: Given): CheckFacts {
  const now = at(time);
  const seen = { schedule, noticedAt: now, upSince: now, next: schedule.next(now) };
  return {
    now,
    readAt: now,
    wasStopped: false,
    ownRunAt: undefined,
    watchUntil: 0,
    record: { schedule: recovery ? schedule.text : '', since: 0, tick: at('01:00'), runs: [], ...record },
    settings: { pauses: [], declared: { at: at('01:01'), schedule: schedule.text, nextTick: TWO }, ...settings },
    view: view === null ? undefined : { ...seen, lastStartedTick: 0, stoppedAt: 0, stoppedTicksUntil: 0, ...view },
    policy: {
      storeKeepsRecords: true,
      minHoldMs: 0,
      recovery: recovery && { catchUpMs: 0, attempts: 1, retryDelayMs: 1_000, graceMs: 30_000, ...recovery },
      ...policy,
    } as TaskPolicy,
    ...rest,
  };
}

/** A record whose only run is that of a tick. Without `ms`, it has no end. */
function ran(time: string, run: Partial<RecordedRun>, more?: Partial<TaskRecord>): Given {
  const tick = at(time);
  const runs = [{ at: tick, tick, attempt: 1, failed: false, host: 'web', pid: 1, ...run }];
  return { record: { runs, ...(!run.by && { tick }), ...more } };
}

const paused = (since: string, until?: string): Given => ({
  settings: { pauses: [{ since: at(since), until: until ? at(until) : undefined, by: 'ops' }] },
});
const fired = (time: string): Given => ({ view: { fired: { firstTick: TWO, tick: TWO, calledAt: at(time) } } });
const call = (tick: number): Given => ({ request: { tick } });
const catchUp = { recovery: { catchUpMs: 30 * MINUTE } };
const twice = { recovery: { attempts: 2 } };
const open = { tick: TWO, attempt: 1, attempts: 2 };
const crashed = ran('02:00', {}, { open });
const failed = ran('02:00', { ms: 1, failed: true }, { open: { ...open, retryAt: at('02:10') } });
const otherSchedule = { settings: { declared: { at: at('01:01'), schedule: 'other', nextTick: at('01:30') } } };

type Row<Expected> = [rule: string, now: string, given: Given[], expected: Expected];
const merge = (given: Given[]): Given => Object.assign({}, ...given);

/** What the holder of the lock does, for a request or else for the run that a check asks for. */
function outcome(now: string, given: Given): string {
  const known = facts(now, given);
  const before = JSON.stringify([known.record, known.settings]);
  const check = decideCheck(known);
  const { problems, run } = decide(known, given.request ?? (check.action === 'lock' ? check.run : undefined));
  expect(JSON.stringify([known.record, known.settings])).toBe(before);
  const reports = problems.map(
    (each) => `${each.kind} ${'count' in each && each.count > 1 ? `${clock(each.firstTick)}-` : ''}${clock(each.tick)}`,
  );
  const start =
    'attempt' in run ? `run ${clock(run.tick)} #${run.attempt}` : run.isPaused ? 'paused' : run.takenTick && 'taken';
  return [...reports, start].filter(Boolean).join(', ');
}

const listener = { request: { tick: TWO, by: 'web', reported: NO_RECORD } };
const operator = { request: { tick: TWO, by: 'ops' } };
const lost = { failed: true, abandoned: true };
const redone = ran('02:00', { ...lost, by: 'web', byListener: true });

describe.each<[string, Row<string>[]]>([
  [
    'Missed ticks',
    [
      ['a tick is reported once it is a minute old', '02:01', [], 'missed 02:00'],
      ['a tick is not reported before it is a minute old', '02:00:59', [], ''],
      ['a tick is reported at the next run', '03:00', [call(THREE)], 'missed 02:00, run 03:00 #1'],
      ['consecutive ticks are reported together', '04:30', [], 'missed 02:00-04:00'],
      ['a report is not repeated', '02:30', [{ record: { missed: { tick: TWO, count: 1 } } }], ''],
      ['a tick during a pause is not missed', '04:30', [paused('02:30', '04:00')], 'missed 02:00, missed 04:00'],
      ['a tick of a stopped job is not missed', '03:30', [{ settings: { stoppedAt: at('02:01') } }], 'missed 03:00'],
      ['a tick during a long run is not missed', '03:30', [ran('01:00', { ms: 90 * MINUTE })], 'missed 03:00'],
      [
        'a tick during a long cooldown is not missed',
        '02:30',
        [ran('01:00', { ms: 1 }), { policy: { minHoldMs: HOUR + 1 } }],
        '',
      ],
      [
        'a tick after a cooldown of one period is missed',
        '02:30',
        [ran('01:00', { ms: 1 }), { policy: { minHoldMs: HOUR } }],
        'missed 02:00',
      ],
      [
        'a manual run has no cooldown that explains a tick',
        '02:30',
        [ran('01:00', { ms: 1, by: 'ops' }), { policy: { minHoldMs: 2 * HOUR } }],
        'missed 02:00',
      ],
      ['a stop by a wrong clock hides no tick', '02:30', [{ settings: { stoppedAt: at('09:00') } }], 'missed 02:00'],
      ['a tick after an abandoned run is missed', '02:30', [ran('01:00', {})], 'abandoned 01:00, missed 02:00'],
      ['a tick that started without a record is not missed', '02:30', [{ view: { lastStartedTick: TWO } }], ''],
      ['only the next tick of a replaced schedule is reported', '04:30', [otherSchedule], 'missed 01:30'],
      ['a tick of a replaced schedule is not missed if it ran', '04:30', [otherSchedule, ran('01:30', { ms: 1 })], ''],
      [
        'a tick that was due after its schedule was replaced is not missed',
        '01:40',
        [otherSchedule, { view: { upSince: at('01:20') } }],
        '',
      ],
      [
        'a tick is not missed while another schedule applied',
        '02:30',
        [{ record: { declared: { at: at('02:20'), schedule: 'other' } } }],
        '',
      ],
      [
        'a tick from before its schedule applied is not missed',
        '02:30',
        [otherSchedule, { record: { declared: { at: at('02:20'), schedule: schedule.text, nextTick: THREE } } }],
        '',
      ],
      ['a node without the job reports nothing', '04:30', [{ view: null }], ''],
      ['a late call still runs', '02:30', [{ record: { missed: { tick: TWO, count: 1 } } }, call(TWO)], 'run 02:00 #1'],
      [
        'a started tick stays taken once its run is no longer listed',
        '02:30',
        [{ record: { tick: TWO } }, call(TWO)],
        'taken',
      ],
      ['a late call is skipped after a manual run', '02:30', [ran('02:00', { ms: 1, by: 'ops' }), call(TWO)], 'taken'],
    ],
  ],
  [
    'Catch-up',
    [
      ['a tick within catchUp runs', '02:29:59', [catchUp], 'run 02:00 #1'],
      ['a tick older than catchUp is missed', '02:30', [catchUp], 'missed 02:00'],
      ['only the latest of several ticks runs', '04:10', [catchUp], 'missed 02:00-03:00, run 04:00 #1'],
      ['skips a tick from before catchUp was set', '02:10', [catchUp, { record: { schedule: '' } }], 'missed 02:00'],
      ['skips a tick of a stopped job', '02:10', [catchUp, { settings: { stoppedAt: at('02:01') } }], ''],
      ['skips a tick that was due during a pause', '02:10', [catchUp, paused('01:30', '02:05')], ''],
      ['runs nothing during a pause', '02:10', [catchUp, paused('02:05')], ''],
      ['skips a tick that was run manually', '02:10', [catchUp, ran('02:00', { ms: 1, by: 'ops' })], ''],
      [
        'runs a tick whose manual run failed',
        '02:10',
        [catchUp, ran('02:00', { ms: 1, by: 'ops', failed: true })],
        'run 02:00 #1',
      ],
      [
        'runs a tick although another was run manually',
        '02:10',
        [catchUp, ran('01:00', { ms: 1, by: 'ops' })],
        'run 02:00 #1',
      ],
      ['a late call does not start a newer tick', '03:10', [catchUp, ran('02:00', { ms: 1 }), call(TWO)], 'taken'],
      ['a long run can cause a missed tick', '02:40', [catchUp, ran('01:00', { ms: 95 * MINUTE })], 'missed 02:00'],
      ['a reported tick only runs by hand', '02:40', [catchUp, { record: { tick: TWO } }, call(TWO)], 'taken'],
      ['a skipped tick may start 30 s late', '02:00:29', [twice, fired('02:00')], 'run 02:00 #1'],
      ['a skipped tick does not start late on another node', '02:00:29', [twice], ''],
      ['a skipped tick is missed after 30 s', '02:00:30', [twice, fired('02:00')], 'missed 02:00'],
      ['an older tick runs if its job has just fired', '02:05:03', [twice, fired('02:05')], 'run 02:00 #1'],
      [
        'a future tick recorded by a wrong clock blocks no run',
        '02:00',
        [twice, fired('02:00'), { record: { tick: at('09:00') } }],
        'run 02:00 #1',
      ],
    ],
  ],
  [
    'Retries',
    [
      ['a failed attempt waits for its delay', '02:09', [twice, failed], ''],
      ['a failed attempt is retried after its delay', '02:10', [twice, failed], 'run 02:00 #2'],
      ['an abandoned attempt is retried at once', '02:01', [twice, crashed], 'abandoned 02:00, run 02:00 #2'],
      ['a retry comes before newer ticks', '03:00', [twice, failed, call(THREE)], 'run 02:00 #2'],
      [
        'a retry recorded by a wrong clock blocks no run',
        '02:00',
        [twice, fired('02:00'), { record: { open: { ...open, tick: at('09:00'), retryAt: at('09:01') } } }],
        'exhausted 09:00, run 02:00 #1',
      ],
      ['a retry waits for the end of a pause', '02:20', [twice, failed, paused('02:05')], ''],
      [
        'a retry runs at once if a clock that is ahead has ended the pause',
        '02:20',
        [twice, failed, { settings: { pauses: [{ since: TWO, until: at('02:21'), by: 'ops', resumedBy: 'ops' }] } }],
        'run 02:00 #2',
      ],
      ['a retry runs after the job stops', '02:10', [twice, failed, { view: null, wasStopped: true }], 'run 02:00 #2'],
      ['a node whose job never ran does not retry', '02:10', [twice, failed, { view: null }], ''],
      [
        'the last attempt exhausts the tick',
        '02:01',
        [twice, ran('02:00', { attempt: 2 }, { open: { ...open, attempt: 2 } })],
        'abandoned 02:00, exhausted 02:00',
      ],
      ['a node with fewer attempts leaves the retry to others', '02:10:29', [failed], ''],
      ['a node with fewer attempts does not give up during a pause', '02:20', [failed, paused('02:05')], ''],
      [
        'a node without attempts leaves the retry to others if the record has no limit',
        '02:10',
        [{ record: { tick: TWO, open: { tick: TWO, attempt: 1, retryAt: at('02:10') } } }],
        '',
      ],
      ['a node with fewer attempts exhausts the tick after 30 s', '02:10:30', [failed], 'exhausted 02:00'],
    ],
  ],
  [
    'Runs by hand and pauses',
    [
      ['a pause skips a call', '02:00', [paused('01:30'), call(TWO)], 'paused'],
      ['a late call for a paused tick is skipped', '02:06', [paused('01:30', '02:05'), call(TWO)], 'paused'],
      ['a late call for a tick before a pause runs', '02:06', [paused('02:01', '02:05'), call(TWO)], 'run 02:00 #1'],
      ['a tick at the end of a pause runs', '02:00', [paused('01:30', '02:00'), call(TWO)], 'run 02:00 #1'],
      ['an operator can run during a pause', '02:10', [paused('01:30'), operator], 'run 02:00 #1'],
      ['a listener can rerun an abandoned tick', '02:10', [ran('02:00', lost), listener], 'run 02:00 #1'],
      ['a listener cannot rerun a successful tick', '02:10', [ran('02:00', { ms: 1 }), listener], 'taken'],
      [
        'a listener can rerun a tick after another has succeeded',
        '03:10',
        [ran('03:00', { ms: 1 }), listener],
        'run 02:00 #1',
      ],
      ['a listener reruns an abandoned tick only once', '02:10', [redone, listener], 'taken'],
      [
        'a listener can retry a rerun that threw',
        '02:10',
        [ran('02:00', { ms: 1, failed: true, by: 'web', byListener: true }), listener],
        'run 02:00 #1',
      ],
      ['an operator can always rerun a tick', '02:10', [redone, operator], 'run 02:00 #1'],
    ],
  ],
])('%s:', (_section, rows) => {
  test.each(rows)('%s', (_rule, now, given, expected) => {
    expect(outcome(now, merge(given))).toBe(expected);
  });
});

describe('A check', () => {
  const [done, running] = [ran('02:00', { ms: 1 }), ran('02:00', {})];
  const held = { lock: { status: 'held', remainingMs: MINUTE } } as Given;
  const free = { lock: { status: 'free' } } as Given;
  const atStartup = { watchUntil: undefined };

  test.each<Row<object>>([
    ['nothing if the tick has run', '02:01', [done], {}],
    ['an unrecorded tick', '02:01', [], { tick: TWO }],
    ['an unrecorded tick before a catch-up', '02:01', [catchUp], { tick: TWO }],
    ['nothing once the lock of the tick has expired', '02:02', [], {}],
    ['the lock of a run found at startup', '02:01', [running, atStartup], { taskLock: true }],
    ['the lock of a run that has outlasted a tick', '03:01', [running], { taskLock: true }],
    ['nothing during a run on its own node', '03:01', [running, { ownRunAt: TWO }], {}],
  ])('inspects %s', (_rule, now, given, expected) => {
    expect({ taskLock: false, ...decideInspection(facts(now, merge(given))) }).toEqual({
      taskLock: false,
      ...expected,
    });
  });

  test.each<Row<object>>([
    ['settles once the tick has started', '02:01', [running], { action: 'settle', mustDeclare: false }],
    ['advances the cursor past a paused tick', '02:01', [paused('01:30')], { action: 'settle', mustDeclare: true }],
    ['waits while a tick may still start', '02:00:59', [], { action: 'wait' }],
    ['acquires the lock to report a missed tick', '02:01', [], { action: 'lock' }],
    ['does not acquire the lock near the next tick', '02:59', [], { action: 'wait' }],
    [
      'settles if the store keeps no records',
      '02:01',
      [{ policy: { storeKeepsRecords: false } }],
      { action: 'settle' },
    ],
    ['watches a run at startup', '02:01', [running, atStartup, held], { action: 'wait', watchUntil: at('02:02') }],
    [
      'settles once a watched run has renewed its lease',
      '02:03',
      [running, { watchUntil: at('02:02') }, held],
      { action: 'settle' },
    ],
    [
      'acquires the lock if a watched run has crashed',
      '02:03',
      [running, { watchUntil: at('02:02') }, free],
      { action: 'lock' },
    ],
    ['leaves ticks during a long run to the node that runs it', '03:01', [running, held], { action: 'wait' }],
    [
      'advances the cursor during its own long run',
      '03:01',
      [running, { ownRunAt: TWO }],
      { action: 'settle', mustDeclare: true },
    ],
    [
      'declares an interval that minHold skips',
      '02:01',
      [{ view: null, policy: { minHoldMs: 2, intervalMs: 1 } }],
      { action: 'settle', mustDeclare: true },
    ],
    [
      'replaces what a wrong clock has declared',
      '01:30',
      [{ settings: { declared: { at: at('09:01'), schedule: schedule.text, nextTick: at('10:00') } } }],
      { action: 'settle', mustDeclare: true },
    ],
    ['waits while another node may start a tick late', '02:00:29', [twice], { action: 'wait' }],
    ['waits for the end of a pause to catch up', '02:10', [catchUp, paused('02:05', '02:15')], { action: 'wait' }],
    ['waits for a retry', '02:05', [twice, failed], { action: 'wait' }],
    ['starts a retry if the lock is free', '02:10', [twice, failed], { action: 'lock', ifFreeFor: { tick: TWO } }],
    ['settles after a successful retry', '02:11', [twice, done], { action: 'settle' }],
  ])('%s', (_rule, now, given, expected) => {
    expect(decideCheck(facts(now, merge(given)))).toMatchObject({ ...expected });
  });
});
