import { describe, expect, test } from '@jest/globals';
import { CAMPAIGN_SEED } from '../../support/assertions/seed.js';
import type { Patch } from '../history/patched-copy.js';
import { shareOf, simulateSeeds } from './simulate.js';
import { testDetection } from './test-detection.js';

const MIXED = ['--calls', 'mixed'];

const before = (find: string, code: string): Patch => ({ find, put: `${code} ${find}` });
const onAcquire = (code: string): Patch => before('if (share ? this.holds.find(key) : this.shares.has(key))', code);
const onRelease = (code: string): Patch => before('if (share) return this.shares.release(command);', code);
const withLimit = (limit: string): Patch => ({ find: '?? 0) + permits <= limit', put: `?? 0) + permits <= ${limit}` });

/** What the memory store does wrong, and the rule that this must break. */
const MUTANTS: [fault: string, patch: Patch, violation: RegExp][] = [
  [
    'gives a held lock to a second caller',
    { find: 'if (!hold && this.queues.size(key) === 0)', put: 'if (this.queues.size(key) === 0)' },
    /^overlap: /,
  ],
  ['frees a lock for every caller', onAcquire('this.holds.remove(key);'), /^overlap: /],
  [
    'mints a smaller token',
    {
      find: 'makeOwner(key, { member, leaseMs }) { const token =',
      put: 'makeOwner(key, { member, leaseMs }) { const token = (/[369]$/.test(member) ? -1e9 : 0) +',
    },
    /^order: /,
  ],
  [
    'serves the last waiter first',
    { find: 'byArrival.set(waiter, place)', put: 'byArrival.set(waiter, -place)' },
    /^fairness: /,
  ],
  [
    'frees a lock that it reports as kept',
    { find: 'expiresAt: leaseNow() + cooldownMs', put: 'expiresAt: leaseNow()' },
    /^minHold: /,
  ],
  [
    'forgets its waiters',
    before('const holder = hold ?? this.grantNext(key, member);', 'this.queues.drop(key, member);'),
    /^(liveness|fairness): /,
  ],
  ['sends no grants', { find: 'this.inboxes.notify({ key, member, token });', put: '' }, /^free key: /],
  ['releases nothing', onRelease("return { status: 'released' };"), /^(free key|liveness|left behind): /],
  [
    'leaves a queue behind',
    onRelease(
      'if (!share && token === undefined) queueMicrotask(() => this.queues.join(key, `left-${member}`, {}, () => 1));',
    ),
    /^left behind: /,
  ],
  ['lets everybody share', withLimit('Infinity'), /^overlap: /],
  ['has one permit too many', withLimit('(limit === 3 ? 4 : limit)'), /^overlap: .* "pool"/],
  [
    'lets readers in beside a writer',
    withLimit('(limit > 3 && permits === 1 ? 2 * limit : limit)'),
    /^(overlap|order): .* "doc"/,
  ],
  [
    'shortens the leases of other holders',
    onAcquire(`for (const holder of this.shares.holdersOf(key)) {
      holder.expiresAt = Math.min(holder.expiresAt, leaseNow() + leaseMs / 2);
      this.shares.scheduleExpiry(key, holder);
    }`),
    /^(overlap|fairness): /,
  ],
  [
    'lets small requests pass the queue',
    {
      find: 'if (this.queues.size(key) === 0 && this.hasRoomFor(key, share))',
      put: 'if (this.hasRoomFor(key, share))',
    },
    /^fairness: /,
  ],
  [
    'keeps callers that leave the queue of a shared lock',
    onRelease("if (share && token === undefined) return { status: 'lost' };"),
    /^(free key|liveness|left behind): /,
  ],
];

/** What the library does just beyond a limit that the rules allow for, and the seed to search from. */
const BEYOND_LIMITS: [
  fault: string,
  find: string,
  put: string,
  violation: RegExp,
  seed: number,
  topology?: 'single',
][] = [
  [
    'admits one waiter too few',
    '&& queue.waiterCount >= settings.maxWaiters',
    '&& queue.waiterCount + 1 >= settings.maxWaiters',
    /gets LockBusyError/,
    1,
  ],
  [
    'calls a free key busy',
    'if (!isCrowded && !(queue.isBusy && settings.waitMs === 0))',
    'if (!isCrowded && settings.waitMs !== 0)',
    /gets LockBusyError/,
    114,
  ],
  [
    'times out early',
    'this.limitMs = waitMs || Infinity;',
    'this.limitMs = 0.9 * waitMs || Infinity;',
    /gets LockTimeoutError/,
    1,
  ],
  [
    'times out late',
    'this.limitMs = waitMs || Infinity;',
    'this.limitMs = waitMs ? waitMs + 400 : Infinity;',
    /ms too long/,
    1,
  ],
  [
    'notices an abort late',
    'this.removeAbortListener = onAbort(signal, abort);',
    'this.removeAbortListener = onAbort(signal, () => this.deadlines.schedule(200, abort));',
    /ms too long/,
    1,
  ],
  [
    'refuses a nested call that just fits',
    'held.permits + wanted.permits <= wanted.limit',
    'held.permits + wanted.permits < wanted.limit',
    /gets LockArgumentError/,
    2,
  ],
  [
    'blames a store that has recovered',
    'if (!queue.diagnosis.isBusyFor(request)) {',
    'if (true) {',
    /gets LockUnavailableError/,
    51,
  ],
  [
    'gives up a long wait after a fault',
    'return isRetryable(reason) ? this.nextBackoffMs() : undefined;',
    'return undefined;',
    /gets LockUnavailableError/,
    3,
  ],
  [
    'refuses a short extension',
    'async extend(hold, leaseMs) {',
    "async extend(hold, leaseMs) { if (leaseMs < hold.settings.ttlMs) throw downgradeError('', '');",
    /gets LockArgumentError/,
    2,
  ],
  [
    'polls late after a lock is deleted',
    'this.wakeAt = at; this.timer = runInBackground',
    'this.wakeAt = at += 1_000; this.timer = runInBackground',
    /nobody holds/,
    5,
  ],
  [
    'polls late after a store fault',
    'this.wakeAt = at; this.timer = runInBackground',
    'this.wakeAt = at += 1_000; this.timer = runInBackground',
    /nobody holds/,
    143,
  ],
  [
    'is unfair between store faults',
    'byArrival.set(waiter, place)',
    'byArrival.set(waiter, -place)',
    /^fairness: /,
    51,
  ],
  [
    'waits too long for a release',
    'settings.commandTimeoutMs - elapsedSince(sentAt);',
    '1.5 * settings.commandTimeoutMs - elapsedSince(sentAt);',
    /outlasts the command timeout/,
    3,
  ],
  ['sets no cooldown', 'endOf(hold) - leaseNow(), minHoldMs - sinceMs', '0', /^minHold: /, 1],
  [
    'frees another key when a lock is deleted',
    "if (!hold) this.grantNext(key); return { status: 'lost' };",
    "if (!hold && token) this.holds.remove(key === 'a' ? 'b' : 'a'); if (!hold) this.grantNext(key); return { status: 'lost' };",
    /^overlap: /,
    6,
  ],
  [
    'answers a single attempt late',
    'if (!this.shouldQueue) return this.refuse(reply);',
    'if (!this.shouldQueue) return void time.setTimeout(() => this.refuse(reply), 250);',
    /ms too long/,
    1,
  ],
  [
    'retries a single attempt too late',
    'return this.retryPolicy.nextDelayMs(reason);',
    'return this.retryPolicy.nextDelayMs(reason) && 2_100;',
    /ms too long/,
    12,
  ],
  [
    'rejects waiters late when it closes',
    "this.state = 'draining';",
    "await new Promise((resolve) => time.setTimeout(resolve, 100)); this.state = 'draining';",
    /ms too long/,
    1,
  ],
  [
    'lets a nested call give up late after a fault',
    'await handle.release(); throw error; } } isHoldOn',
    'await new Promise((resolve) => request.deadlines.schedule(600, resolve)); await handle.release(); throw error; } } isHoldOn',
    /ms too long/,
    624,
  ],
  [
    'waits too long for a release when it closes',
    'const withCommandTimeout = createCommandTimeout(deadlines, settings.commandTimeoutMs);',
    'const timed = createCommandTimeout(deadlines, settings.commandTimeoutMs); const withCommandTimeout = (...args) => timed(...args).finally(() => this.isShuttingDown && new Promise((resolve) => time.setTimeout(resolve, 550)));',
    /outlasts the command timeout/,
    1,
  ],
  [
    'reports a timeout as an abort',
    'this.stop(this.waiting.createTimeoutError(this.elapsedMs));',
    'this.stop(new LockAbortedError(this.key.text));',
    /gets LockAbortedError/,
    1,
  ],
  [
    'refuses a call as if it were closing',
    "return state === 'draining' ? isNested : state !== 'closed';",
    "return state === 'open' && !isNested;",
    /gets LockShutdownError/,
    1,
  ],
  [
    'calls a held lock lost when it is re-entered',
    'await this.adjustLease(hold, request, isOnlyKept(parent));',
    "throw Object.assign(new LockArgumentError('not lost', ''), { code: 'LOCK_LOST' });",
    /gets .* not lost/,
    1,
  ],
  [
    'calls a held lock lost when it is extended',
    'async extend(hold, leaseMs) {',
    "async extend(hold, leaseMs) { if (leaseMs < hold.settings.ttlMs) throw Object.assign(downgradeError('', 'not lost'), { code: 'LOCK_LOST' });",
    /: not lost/,
    10,
  ],
  [
    'fails an extension without a fault',
    'async extend(hold, leaseMs) {',
    'async extend(hold, leaseMs) { if (leaseMs > hold.settings.ttlMs) await this.deps.withCommandTimeout(hold.key.text, new Promise(() => {}), 1);',
    /LockUnavailableError/,
    61,
  ],
  [
    'refuses to downgrade a sole writer',
    'if (hold.entries > 1) throw downgradeError',
    'if (hold.entries > 0) throw downgradeError',
    /cannot be downgraded/,
    2,
  ],
  [
    'polls late after a lease has run out',
    'this.wakeAt = at; this.timer = runInBackground',
    'this.wakeAt = at += 2_000; this.timer = runInBackground',
    /nobody holds/,
    177,
  ],
  [
    'keeps a lost grant for too long',
    'const expiresAt = leaseNow() + GRANT_CONFIRM_MS;',
    'const expiresAt = leaseNow() + 2 * GRANT_CONFIRM_MS;',
    /nobody holds/,
    1354,
  ],
  [
    'leaves too long a lease behind when it closes during a fault',
    'demand.leaseMs, this.share, withinMs,',
    'demand.leaseMs + 5_000, this.share, withinMs,',
    /nobody holds/,
    7,
  ],
  [
    'is unfair before and after a deleted queue',
    'byArrival.set(waiter, place)',
    'byArrival.set(waiter, -place)',
    /^fairness: /,
    79,
  ],
  [
    'lets a single attempt pass the queue',
    'if (this.queues.size(key) === 0 && this.hasRoomFor(key, share))',
    'if ((!queue || this.queues.size(key) === 0) && this.hasRoomFor(key, share))',
    /^fairness: /,
    56,
  ],
  [
    'is unfair after the server has lost its scripts',
    'queue = canQueue ? { arrival: this.arrival ?? this.firstArrival,',
    'queue = canQueue ? { arrival: this.arrival ?? Math.floor(1e9 - at.monotonic),',
    /^fairness: /,
    289,
    'single',
  ],
  [
    'sets no cooldown if a nested call leaves last',
    'return this.release(hold);',
    'if (scope.parent) hold.minHoldMs = 0; return this.release(hold);',
    /^minHold: /,
    5,
  ],
  [
    'fails a nested call that needs no command',
    'if (renew && !isLonger) return;',
    'if (renew && !isLonger) return this.deps.keeper.commands.extendOnce(hold, ttlMs);',
    /gets LockUnavailableError/,
    51,
  ],
  [
    'renews a deleted lock',
    'if not held then return -1 end length =',
    'if not held then return tonumber(length) end length =',
    /^overlap: /,
    274,
    'single',
  ],
  [
    'blames the connection for the extension of a lock that was lost without a shutdown',
    'else lease.onRenewed(sentAt, leaseMs, reply);',
    "else lease.onRenewed(sentAt, leaseMs, reply); if (hold.isLost && hold.checkLoss().reason !== 'shutdown') await this.deps.withCommandTimeout(key.text, new Promise(() => {}));",
    /^error: .* gets LockUnavailableError/,
    1,
  ],
];

/** What the first attempt of an idempotent call does wrong beside plain calls, and the rule that this must break. */
const CLAIMS: [fault: string, patch: Patch, violation: RegExp][] = [
  [
    'queues behind later callers when it fails',
    {
      find: 'else request.listEntry = requests.add(request, overtaken?.listEntry);',
      put: 'else request.listEntry = requests.add(request);',
    },
    /^fairness: /,
  ],
  [
    "doesn't keep the callers of its process out",
    { find: 'const leads = !request.settings.fair && !this.isHeld;', put: 'const leads = false;' },
    /^local overlap: /,
  ],
  [
    "doesn't count as a waiter after it has failed",
    { find: 'onClaimRefused(claim, reason) { this.claim = undefined;', put: 'onClaimRefused(claim, reason) {' },
    /^maxWaiters: /,
  ],
];

describe('A simulation with mixed calls', () => {
  test(`finds no broken rule in ${shareOf(100)} seeds`, async () => {
    const { code, figures } = await simulateSeeds(CAMPAIGN_SEED, shareOf(100), ...MIXED, '--json');
    expect({ code, broken: figures['broken rules']?.details }).toEqual({ code: 0, broken: [] });
    expect(figures['acquisitions']?.value).toBeGreaterThan(shareOf(3_000));
  }, 600_000);

  for (const [fault, patch, violation] of MUTANTS) {
    const flags = [...MIXED, '--topology', 'memory'];
    testDetection(`detects a store that ${fault}`, patch, violation, { seed: 1, flags });
  }

  for (const [fault, patch, violation] of CLAIMS) {
    testDetection(`detects a claim that ${fault}`, patch, violation, { seed: 1, flags: MIXED });
  }

  for (const [fault, find, put, violation, seed, topology = 'memory'] of BEYOND_LIMITS) {
    const flags = [...MIXED, '--topology', topology];
    testDetection(`detects a library that ${fault}`, { find, put }, violation, { seed, flags });
  }
});
