import { describe, expect, test } from '@jest/globals';
import { taskPlanOf } from '../../../testkit/simulation/tasks/plan.ts';
import { CAMPAIGN_SEED } from '../../support/assertions/seed.js';
import type { Patch } from '../history/patched-copy.js';
import { REFUSAL_MUTANTS } from '../history/refusal-mutants.js';
import { inFullRun, shareOf, simulate, type Outcome } from './simulate.js';
import { testDetection } from './test-detection.js';

type Mutant = [what: string, find: string, put: string, violation: RegExp, seed?: number];

const TICKS = shareOf(3_000);

async function simulateTicks(seed: number, ...args: string[]): Promise<Outcome> {
  return simulate('--ticks', String(TICKS), '--seed', String(seed >>> 0), '--json', ...args);
}

function failsIf(what: string, patch: Patch, violation: RegExp, seed = 1, ...args: string[]): void {
  testDetection(`fails if ${what}`, patch, violation, { seed, flags: ['--ticks', '100000', ...args] });
}

describe('The simulation of a scheduled task', () => {
  test(`completes or reports each of ${TICKS} ticks, and breaks no rule`, async () => {
    const { code, err, figures } = await simulateTicks(CAMPAIGN_SEED);
    expect({ code, err, broken: figures['broken rules']?.details }).toEqual({ code: 0, err: '', broken: [] });
    expect(figures['ticks']?.value).toBeGreaterThanOrEqual(TICKS);
    for (const result of [
      'completed',
      'completed by hand',
      'paused',
      'missed',
      'switched off',
      'completed, while deploying',
      ...inFullRun(['completed by a retry', 'exhausted', 'overlapped', 'completed late, while deploying']),
    ]) {
      expect(figures[result]?.value).toBeGreaterThan(0);
    }
  }, 600_000);

  failsIf('the end of a run is not resent', REFUSAL_MUTANTS.endOfRunSentOnce, /^unrecorded: .* abandoned/, 4);

  // The search begins at a given seed where few plans can show the fault.
  const mutants: Mutant[] = [
    [
      'nodes check too rarely',
      'initialMs: 500, maxMs: 5_000',
      'initialMs: 50_000, maxMs: 50_000',
      /could have begun/,
      962,
    ],
    ['nothing is caught up', 'ageMs < catchUpMs', 'false', /^catch-up: /, 127],
    ['missed ticks are not reported', "missed.map((range) => ({ kind: 'missed', ...range }))", '[]', /^silent: /],
    [
      'pauses are ignored',
      'return { ...settings, pauses, declared',
      'return { ...settings, pauses: [], declared',
      /despite a pause|although it was paused/,
    ],
    [
      'a plain task hides its missed ticks',
      'cursor !== undefined && schedule.next(cursor) > until',
      'true',
      /^silent: /,
    ],
    ['a node that shuts down drops a tick that it has claimed', '!due.claimedAt ||', 'true ||', /^dropped: /],
    [
      'a late call is skipped because its tick was reported as missed',
      'storeKeepsRecords && hasStarted(record, tick)',
      'storeKeepsRecords && (record.missed?.tick === tick || hasStarted(record, tick))',
      /^vetoed: /,
    ],
    ['an old cooldown that is too long is not shortened', '!found || !isTooLong(found)', 'true', /^cooldown: /],
    [
      'an old cooldown is ended instead of shortened',
      'token: 0, minHoldMs }',
      'token: 0, minHoldMs: 0 }',
      /^twice: /,
      2037,
    ],
    ['nodes ignore other schedules', 'Math.min(...this.expected.values())', 'Infinity', /^false alarm: /],
    ['nothing is ever overdue', 'due && !isTaken ? due : undefined', 'undefined', /^no alarm: /],
    ['attempts are not counted', '{ tick, attempt: attempt + 1 }', '{ tick, attempt: 2 }', /^attempts: /],
    // These go just beyond a limit that the rules allow for, in a plan where it applies.
    [
      'a node keeps trying for too long after an outage',
      'return tick + Math.min(OUTAGE_RETRY_MS,',
      'return tick + 10_000 + Math.min(OUTAGE_RETRY_MS,',
      /^late: /,
      649,
    ],
    [
      'a call during a run rejects',
      'if (!isReasonToSkip(error))',
      "if (!isReasonToSkip(error) || error.code === 'LOCK_BUSY')",
      /^unexpected: LockBusyError/,
      10,
    ],
    [
      'a run goes unrecorded without a fault',
      'this.storage = createStorage(locks, name);',
      "this.storage = createStorage(locks, name); for (const how of ['write', 'writeEnd']) { const write = this.storage[how].bind(this.storage); this.storage[how] = async (lock, record, ...rest) => (rest[1] && record.runs[0]?.tick % 7 === 0) || write(lock, record, ...rest); }",
      /^silent: /,
      2,
    ],
    [
      'a late retry holds up a newer tick',
      'open.retryAt <= now &&',
      'open.retryAt + 20_000 <= now &&',
      /could have begun/,
      242,
    ],
    [
      'a crash blocks the task beyond its ttl',
      '{ ...options, wait: waitFor }',
      '{ ...options, wait: waitFor, ttl: options.ttl + 60_000 }',
      /could have begun/,
      230,
    ],
    [
      'a run hides ticks after its end',
      'until: at + lastedMs + 1 }',
      'until: at + lastedMs + 10_000 }',
      /^silent: /,
      4,
    ],
    [
      'a pause hides ticks after its end',
      '[...settings.pauses, ...runs]',
      '[...settings.pauses.map(({ since, until }) => ({ since, until: until + 30_000 || undefined })), ...runs]',
      /^silent: /,
      86,
    ],
    [
      'a stopped job hides ticks after its restart',
      'const stoppedAt = trusted(settings.stoppedAt, now);',
      'const stoppedAt = trusted(settings.stoppedAt && settings.stoppedAt + 30_000, now);',
      /^silent: /,
      169,
    ],
    [
      'a stored stop hides the ticks until a restart, although the job is on after it',
      'stoppedAt > view.upSince ? view.noticedAt : 0',
      'view.noticedAt',
      /^silent: /,
      257,
    ],
    [
      'a report is repeated without a crash',
      'reporter.reportProblems(problems, reported);',
      'reporter.reportProblems([...problems, ...problems], reported);',
      /missed again/,
      26,
    ],
    ['a cooldown of one period skips a tick', 'Math.min(minHoldMs, longestMs)', 'minHoldMs', /^vetoed: /, 6],
    [
      'a cron job becomes overdue a period late',
      'ifPassed(Math.max(resumedAt, nextRetryAt(record) ?? dueAt))',
      'ifPassed(Math.max(resumedAt, nextRetryAt(record) ?? dueAt + (periodMs ? 0 : 60_000)))',
      /^no alarm: /,
      186,
    ],
    [
      'a run loses its lock without a shutdown',
      'if (isColdObservable(result)) result = await currentReport',
      "if (lock.hold.heldMs > 20_000) lock.hold.lose('taken'); if (isColdObservable(result)) result = await currentReport",
      /^unexpected: LockLostError/,
      3,
    ],
    ['a late retry makes a call skip', 'open.retryAt <= now &&', 'open.retryAt + 30_000 <= now &&', /^vetoed: /, 111],
    [
      'a plain task reports a missed tick late',
      'reporter.reportProblems(problems, reported);',
      'parts.locks.engine.deps.deadlines.schedule(90_000, () => reporter.reportProblems(problems, reported));',
      /^silent: /,
      14,
    ],
    [
      'the last retry comes late',
      '(recovery?.retryDelayMs ?? 0) *',
      '240_000 + (recovery?.retryDelayMs ?? 0) *',
      /^silent: /,
      1534,
    ],
    [
      'a stored task is unknown to a node whose job is stopped',
      'if (!stored && (!local || local.staysRemoved()))',
      'if (!local || local.staysRemoved())',
      /no task named/,
      4,
    ],
    [
      'a run loses its lock between faults',
      'if (isColdObservable(result)) result = await currentReport',
      "if (lock.hold.heldMs > 4_000) lock.hold.lose('taken'); if (isColdObservable(result)) result = await currentReport",
      /^unexpected: LockLostError/,
      8,
    ],
    [
      'a node keeps trying beyond the next tick',
      '(periodMs ?? Infinity) * (1 - UNLOCKED_FRACTION)',
      '(periodMs ?? Infinity) * 2',
      /^late: /,
      49,
    ],
    [
      'a run ignores a pause that began since the last read',
      'const state = await recorder.readForRun(due);',
      'const read = await recorder.readForRun(due); const state = { ...read, settings: recorder.seen ?? read.settings }; recorder.seen = read.settings;',
      /despite a pause/,
      4,
    ],
    ['a catch-up ends early', 'ageMs < catchUpMs', 'ageMs < catchUpMs - 10_000', /when it could still run/, 98],
    [
      'a catch-up is late after a pause',
      "state === 'due' && !currentPause(settings, now)",
      "state === 'due' && !currentPause(settings, now) && now > (settings.pauses.at(-1)?.until ?? 0) + 20_000",
      /could have begun/,
      163,
    ],
    [
      'a catch-up is late after a run',
      "state === 'due' && !currentPause(settings, now)",
      "state === 'due' && !currentPause(settings, now) && !record.runs.some(({ at, ms }) => at < tick && tick < at + ms && now < at + ms + 20_000)",
      /could have begun/,
      847,
    ],
    [
      'a new task hides its first missed ticks',
      'const cursor = plainCursor(facts, schedule); if (cursor !== undefined &&',
      'const cursor = plainCursor(facts, schedule); if (record.runs.length === 0) return []; if (cursor !== undefined &&',
      /^silent: /,
      8,
    ],
    [
      'a crashed run hides the ticks after it',
      'ms ?? (abandoned ? 0 : Infinity)',
      'ms ?? (abandoned ? 60_000 : Infinity)',
      /^silent: /,
      8,
    ],
    [
      'a task with retries runs a tick that it reports as missed',
      "dueAttempt: state === 'due' &&",
      "dueAttempt: (state === 'due' || state === 'missed') &&",
      /runs after it was recorded as missed/,
      7,
    ],
    [
      'a tick is retried after a run by hand has completed it',
      'open: open?.tick === started.tick ? undefined : open,',
      'open: open?.tick === started.tick && !started.by ? undefined : open,',
      /^twice: /,
      23,
    ],
    [
      'an abandoned run is neither retried nor given up',
      'if (!record.open) return {}; const open =',
      'if (record.open?.retryAt === undefined) return { record: { ...record, open: undefined } }; const open =',
      /^silent: /,
      23,
    ],
    [
      'a failed run is neither retried nor given up',
      'return giveUp(record, open); const isDue',
      'return giveUp(record, open); if (attempt > 1) return { record: { ...record, open: undefined } }; const isDue',
      /^silent: /,
      28,
    ],
    [
      'a pause makes a call skip after its end',
      'if (currentPause(facts.settings, facts.now)) return { isPaused',
      'if (currentPause(facts.settings, facts.now - 10_000)) return { isPaused',
      /^vetoed: /,
      1548,
    ],
    [
      'a run makes a call skip after its end',
      'if (isColdObservable(result)) result = await currentReport',
      'await new Promise((resolve) => locks.engine.deps.deadlines.schedule(3_000, resolve)); if (isColdObservable(result)) result = await currentReport',
      /^vetoed: /,
      3,
    ],
    [
      'an old cooldown is shortened too little',
      'token: 0, minHoldMs }',
      'token: 0, minHoldMs: minHoldMs + 60_000 }',
      /^cooldown: /,
      636,
    ],
    [
      'the cooldown of an interval ends early',
      'return Math.floor(periodMs - freeMs);',
      'return Math.floor(periodMs - freeMs) - 3_000;',
      /^twice: /,
      3,
    ],
    ['an interval becomes overdue late', 'at + 2 * periodMs', 'at + 2 * periodMs + 30_000', /^no alarm: /, 27],
    [
      'a failed last attempt raises no alarm',
      "return 'failed'; if (missed)",
      "return failure.attempt > 1 ? 'ok' : 'failed'; if (missed)",
      /^no alarm: /,
      18,
    ],
    [
      'a missed tick raises an alarm after a later run',
      'isOpen(task.missed?.tick) ? task.missed : undefined',
      'task.missed',
      /^false alarm: /,
      3,
    ],
    [
      'a lost run raises an alarm after a later run',
      'const failure = last?.failed ? last :',
      'const failure = ended[1]?.failed ? ended[1] : last?.failed ? last :',
      /^false alarm: /,
      309,
    ],
    [
      'a catch-up passes for a run by hand',
      'const started = await startRun(this.parts, due, view);',
      "const started = await startRun(this.parts, { ...due, by: 'catch-up' }, view);",
      /nobody has asked/,
      10,
    ],
    [
      'a finished run by hand is reported as abandoned',
      'hasEndedInTime = await',
      'hasEndedInTime = record.runs[0]?.by || await',
      /^unrecorded: /,
      7,
    ],
    [
      'a tick is replaced before the next one has fired on the node',
      'const tick = latestUnpausedTick(facts, view, cursor);',
      'const tick = latestUnpausedTick({ ...facts, now: now + 500 }, view, cursor);',
      /when it could still run/,
      203,
    ],
    [
      'an offer is late, although its message is not',
      'time.setTimeout(offer, OFFER_TIMEOUT_MS / 4)',
      'time.setTimeout(offer, OFFER_TIMEOUT_MS)',
      /no node that has the task/,
      11,
    ],
    [
      'an interval becomes overdue early after a deployment',
      'nextRetryAt(record) ?? dueAt)',
      'nextRetryAt(record) ?? dueAt - (periodMs ?? 0) / 2)',
      /^false alarm: /,
      9,
    ],
    [
      'an interval becomes overdue although the new nodes have run it',
      'mustDeclare: policy.minHoldMs > (policy.intervalMs ?? Infinity)',
      'mustDeclare: false',
      /^false alarm: /,
      108,
    ],
    [
      'the alarm for downtime outlasts the next run',
      'isOpen(task.missed?.tick) ? task.missed : undefined',
      'task.missed?.tick > runs[1]?.tick || isOpen(task.missed?.tick) ? task.missed : undefined',
      /^false alarm: /,
      132,
    ],
    [
      'a late call skips a tick just after a pause',
      'if (isPausedTick(facts.settings, tick))',
      'if (isPausedTick(facts.settings, tick) || isPausedTick(facts.settings, tick - 10_000))',
      /^vetoed: /,
      18,
    ],
    [
      'a new schedule misses a tick from before its node and the skew',
      'const isMissed = tick < view.upSince &&',
      'const before = schedule.last(view.upSince - 15_000, view.upSince); if (before > after && before <= until) return [{ firstTick: before, tick: before, count: 1 }]; const isMissed = tick < view.upSince &&',
      /^false alarm: /,
      198,
    ],
    [
      'the cooldown of a retry between two ticks skips the second',
      '(due.by ? 0 : cooldownFor(minHoldMs, due))',
      '(due.by ? 0 : due.attempt > 1 ? minHoldMs : cooldownFor(minHoldMs, due))',
      /^vetoed: /,
      219,
    ],
    [
      'a node with retries reports its own tick as missed',
      'const state = stateOfTick(',
      "const state = facts.policy.minHoldMs > 0 ? 'missed' : stateOfTick(",
      /^vetoed: /,
      3,
    ],
    [
      'an interval becomes overdue just after a pause',
      'Math.max(stored?.at ?? now, resumedAt,',
      'Math.max(stored?.at ?? now,',
      /^false alarm: /,
      75,
    ],
    [
      'a new interval is overdue at once',
      'Math.max(stored?.at ?? now, resumedAt,',
      'Math.max(last ? 0 : stored?.at ?? now, resumedAt,',
      /^false alarm: /,
      138,
    ],
    [
      "a cron job's missed tick outlasts the first run of an interval",
      'if (intervalOf(schedule)) return Infinity;',
      'if (intervalOf(schedule) && runs[1]?.tick === undefined) return Infinity;',
      /^false alarm: /,
      9_075,
    ],
    [
      'a node leaves an interval to others without a shutdown',
      'if (isScheduled(due) && locks.engine.isShuttingDown)',
      'if (isScheduled(due) && (locks.engine.isShuttingDown || (!due.tick && time.wallNow() % 10 === 0)))',
      /^vetoed: /,
      30,
    ],
  ];
  for (const [what, find, put, violation, seed] of mutants) failsIf(what, { find, put }, violation, seed);

  // The deployment comes between a tick and its late call.
  const deployments = {
    versions: [
      { kind: 'cron', period: 420_000, lateMs: 90_000, options: {} },
      { kind: 'interval', period: 180_000, lateMs: 0, options: {} },
    ],
    steps: [
      { kind: 'deploy', version: 0, nodeMs: 1_000, pauseMs: 0, ms: 920_000 },
      { kind: 'deploy', version: 1, nodeMs: 3_000, pauseMs: 270_000, ms: 620_000 },
    ],
    workMs: 5,
    throws: 0,
  };
  const plan = { ...taskPlanOf(20_200_935), ms: 1_540_000, deployments };
  testDetection(
    "excuses a cron job's missed tick while the interval that replaces it is paused, but not if it shows as a failure",
    { find: "return 'failed'; if (missed)", put: "return 'failed'; if (missed) return 'failed'; if (missed)" },
    /^false alarm: /,
    { plan },
  );
});

describe('The simulation of a scheduled task on Redlock', () => {
  const redlock = ['--topology', 'redlock'];

  test(`runs each of ${TICKS} ticks once, unless another run blocks it`, async () => {
    const { code, err, figures } = await simulateTicks(CAMPAIGN_SEED, ...redlock);
    expect({ code, err, broken: figures['broken rules']?.details }).toEqual({ code: 0, err: '', broken: [] });
    expect(figures['ticks']?.value).toBeGreaterThanOrEqual(TICKS);
    expect(figures['completed, cron']?.value).toBeGreaterThan(0);
    expect(figures['completed, interval']?.value).toBeGreaterThan(0);
  }, 600_000);

  failsIf(
    'a server that is down counts as a vote for the holder after a split vote',
    { find: '!state.isPresumed', put: 'true' },
    /^dropped: /,
    1,
    ...redlock,
  );

  const mutants: Mutant[] = [
    [
      'a split vote delays a run too long',
      'initialMs: 20, maxMs: 500 }',
      'initialMs: 4_000, maxMs: 4_000 }',
      /^late: /,
      2,
    ],
    [
      'a run keeps its lock after its work',
      'if (isColdObservable(result)) result = await currentReport',
      'await new Promise((resolve) => locks.engine.deps.deadlines.schedule(70, resolve)); if (isColdObservable(result)) result = await currentReport',
      /^dropped: /,
      49,
    ],
    [
      'a cooldown outlasts the interval',
      'return Math.floor(periodMs - freeMs);',
      'return periodMs + 100;',
      /^dropped: /,
      1,
    ],
    ['an interval has no cooldown', 'return Math.floor(periodMs - freeMs);', 'return 0;', /^twice: /, 13],
  ];
  for (const [what, find, put, violation, seed] of mutants) failsIf(what, { find, put }, violation, seed, ...redlock);
});
