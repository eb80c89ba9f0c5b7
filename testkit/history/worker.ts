// A process with many callers that acquire locks, hold them briefly, and print each hold. It runs until it reads the
// line `finish` or stdin closes. The line `block <ms>` blocks its event loop. `servers` holds the client's connection
// options, `library` is the path of another copy of the library, `kinds` says which keys are 'semaphore' or
// 'read/write', `together` is the fraction of calls that acquire all plain keys at once, and `payments` that of
// idempotent calls.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LockHandle, LockOptions } from 'nestjs-redis-lock';
import { randomOf } from '../campaign/plan.ts';
import { clock, CriticalSection } from './critical-section.ts';
import { FencedCounter } from './fenced-counter.ts';
import { PAYMENT_KEEP_MS } from './payments.ts';

const {
  name,
  seed,
  servers,
  counterUrl,
  prefix,
  keys,
  callers,
  fair = 0,
  together = 0,
  payments = 0,
  ttls = [500, 900],
  kinds = {},
  watchdog,
  library,
  credentialsFile,
} = JSON.parse(process.argv[2] ?? '{}');
const { createLockClient, currentLock, isLockError }: typeof import('nestjs-redis-lock') = await import(
  library ?? 'nestjs-redis-lock'
);

const say = (event: string, details?: object) => process.stdout.write(`${JSON.stringify({ event, ...details })}\n`);

const random = randomOf(seed);
const upTo = (most: number) => random() * most;

/** The credentials expire quickly, so that open connections reauthenticate between two faults. */
const credentials = async () => ({
  ...JSON.parse(await readFile(credentialsFile, 'utf8')),
  expiresAt: Date.now() + 3_000,
});

const locks = createLockClient({
  ...servers,
  ...(credentialsFile && { credentials }),
  prefix,
  watchdog,
  shutdown: { drain: '5s' },
  logger: { warn() {} },
});
const counter = new FencedCounter(counterUrl);
let finished = false;
/** What each caller is waiting for, to debug a process that doesn't exit. */
const waitsFor = new Map<string, string>();
process.on('SIGUSR2', () =>
  say('asked', { waitsFor: Object.fromEntries(waitsFor), open: process.getActiveResourcesInfo().join(', ') }),
);

/** The maximum number of concurrent readers. */
const READERS = 1_000;

interface Permits {
  permits?: number;
  limit?: number;
}

/** Picks a random share. Returns its lock options (`asks`) and the permits to record in the history (`is`). */
function anyShare(of: 'plain' | 'semaphore' | 'read/write' = 'plain'): { asks: LockOptions; is: Permits } {
  if (of === 'plain') return { asks: {}, is: {} };
  if (of === 'semaphore') {
    const take = random() < 0.2 ? 3 : 1;
    return { asks: { permits: 4, take }, is: { permits: take, limit: 4 } };
  }
  const writes = random() < 0.2;
  return { asks: { mode: writes ? 'write' : 'read' }, is: { permits: writes ? READERS : 1, limit: READERS } };
}

const plain = keys.filter((key: string) => (kinds[key] ?? 'plain') === 'plain');

const shuffled = (all: readonly string[]) => all.toSorted(() => random() - 0.5);

async function call(who: string) {
  const caller = new AbortController();
  const leaving = random() < 0.15 ? setTimeout(() => caller.abort(), upTo(60)) : undefined;
  const key = random() < together ? shuffled(plain) : keys[Math.floor(upTo(keys.length))];
  const { asks, is } = anyShare(kinds[key]);
  const options = {
    ...asks,
    ttl: ttls[Math.floor(upTo(ttls.length))],
    wait: random() < 0.2 ? Math.floor(upTo(100)) : 5_000,
  };
  const asked = clock();
  waitsFor.set(who, `acquire ${String(key)} ${JSON.stringify(options)}`);
  const lock = await locks
    .acquire(key, { ...options, ...(random() < fair ? { fair: true } : {}), signal: caller.signal })
    .finally(() => clearTimeout(leaving));
  try {
    waitsFor.set(who, `work under ${lock.key}`);
    await lock.run(async () => Promise.all(lock.keys.map(async (each) => stay(currentLock(each), who, asked, is))));
  } finally {
    waitsFor.set(who, `release ${lock.key}`);
    await lock.release();
    waitsFor.delete(who);
  }
}

/** Makes one of the last few payments, which other processes make too. They share the slots of the plain keys. */
async function pay(who: string) {
  const number = Math.floor(clock() / 100 - upTo(4));
  const key = `{${plain[number % plain.length]}}:payment:${number}`;
  waitsFor.set(who, `pay ${key}`);
  const work = async (lock: LockHandle) => {
    const section = new CriticalSection(lock, who);
    await sleep(upTo(8));
    section.look();
    say('held', section.end({}));
    return { key, ranAt: section.from };
  };
  const options = { ttl: ttls[number % ttls.length], wait: random() < 0.3 ? 0 : 5_000, keep: PAYMENT_KEEP_MS };
  say('paid', { key, result: await locks.idempotent(key, work, options), at: clock() });
  waitsFor.delete(who);
}

/**
 * Runs one critical section for one key.
 *
 * @param asked when the caller asked for the lock
 */
async function stay(lock: LockHandle, who: string, asked: number, is: Permits) {
  const { key } = lock;
  // The counter can only check exclusive holds.
  const isAlone = is.permits === is.limit;
  const section = new CriticalSection(lock, who);
  const read = isAlone ? await counter.read(key, lock.fencingToken) : undefined;
  const { from, deadline } = section;
  say('began', {
    key,
    token: lock.fencingToken,
    who,
    from,
    until: deadline,
    read,
    ...(isAlone ? { write: 'unknown' } : {}),
    ...is,
  });
  await sleep(upTo(8));
  section.look();
  const write = read === undefined ? 'rejected' : await counter.write(key, lock.fencingToken, read + 1);
  say('held', section.end({ ...is, asked, write, ...(read === undefined ? {} : { read }) }));
}

async function callAgainAndAgain(who: string) {
  while (!finished) {
    try {
      await (random() < payments ? pay(who) : call(who));
    } catch (error) {
      if (!isLockError(error) || error.code === 'LOCK_ARGUMENT') throw error;
      waitsFor.delete(who);
      await sleep(upTo(20));
    }
  }
}

const input = createInterface({ input: process.stdin });
const running = Array.from({ length: callers }, async (_, caller) => callAgainAndAgain(`${name}.${caller}`));
const told = new Promise((resolve) => {
  input.on('line', (line) => {
    const [what, ms] = line.split(' ');
    if (what === 'finish') resolve(undefined);
    // A busy loop would take up a core that other processes need.
    if (what === 'block') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms));
  });
});
await Promise.race([told, once(input, 'close'), Promise.all(running)]);
finished = true;
await Promise.all(running);
waitsFor.set(name, 'close');
await locks.close();
waitsFor.delete(name);
counter.close();
input.close();
process.stdin.destroy();
say('closed');
