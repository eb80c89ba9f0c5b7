import { hostname } from 'node:os';
import { describe, expect, test } from '@jest/globals';
import {
  createLockClient,
  currentLock,
  FencedError,
  LockAnswerNotKeptError,
  LockError,
  Locked,
  lockKey,
  LockTransactionError,
  LockUnavailableError,
  LockWarningError,
  type LockClient,
} from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { freePort } from '../../testkit/servers/free-port.ts';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { LOGGERS } from '../support/doubles/loggers.js';
import { rejection, thrownBy } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';

const SECRET = 'ann@example.com';
const KEY = `account:${SECRET}`;
const LARGE = 2 ** 60;

const fail = (error: Error): never => {
  throw error;
};

class Accounts {
  @Locked('account:<id:int>')
  async byId(id: unknown): Promise<unknown> {
    return id;
  }

  @Locked('account:<name>')
  async byName(name: unknown): Promise<unknown> {
    return name;
  }

  @Locked(() => fail(new Error(`No account for ${SECRET}`)))
  async byFunction(): Promise<void> {}
}

function accounts(locks: LockClient): Accounts {
  const instance = new Accounts();
  attachLocks(instance, locks);
  return instance;
}

describeWithRedis("An error's message", () => {
  const fixture = LockFixture.use();

  const whileBusy = (work: (locks: LockClient) => Promise<unknown>) => async (locks: LockClient) => {
    await fixture.client().acquire(KEY);
    return work(locks);
  };

  /** What causes the error, the remedy in its message, and what only its details have. */
  const CASES: Record<string, readonly [(locks: LockClient) => unknown, string, string?]> = {
    busy: [whileBusy(async (locks) => locks.acquire(KEY, { wait: 0 })), 'set "wait"'],
    'busy, for its holder': [whileBusy(async (locks) => locks.acquire(KEY, { wait: 0 })), 'is busy', hostname()],
    timeout: [whileBusy(async (locks) => locks.acquire(KEY, { wait: 500 })), 'Raise "wait"'],
    'timeout inside another lock': [
      whileBusy(async (locks) => locks.run(`cart:${SECRET}`, async () => locks.acquire(KEY, { wait: 500 }))),
      'Take both at once with run([…], …)',
    ],
    'waiting for itself': [
      async (locks) => locks.run(KEY, async () => locks.acquire(KEY, { wait: 0, reentrant: false })),
      '"reentrant: true"',
    ],
    aborted: [async (locks) => locks.acquire(KEY, { signal: AbortSignal.abort(new Error(SECRET)) }), 'was aborted'],
    shutdown: [async (locks) => locks.close().then(async () => locks.acquire(KEY)), 'Retry on another node'],
    lost: [async (locks) => locks.run(KEY, async () => locks.forceRelease(KEY, { by: SECRET })), 'Find out why'],
    unreachable: [
      async () => fixture.client({ connection: `redis://127.0.0.1:${await freePort()}` }).acquire(KEY, { wait: 0 }),
      'Check Redis and the network',
      '127.0.0.1',
    ],
    "a custom store's failure": [() => fail(new LockUnavailableError('a', `${SECRET} is down`)), 'then retry'],
    fenced: [() => fail(new FencedError(KEY, 1, 2)), 'Acquire the lock again'],
    transaction: [() => fail(new LockTransactionError(KEY, 'staleRead', 'use READ COMMITTED.')), 'Use READ COMMITTED'],
    'result not kept': [
      () => fail(new LockAnswerNotKeptError(KEY, 'notJson', { cause: new Error(SECRET) })),
      'Return plain data',
    ],
    'a warning that throws': [
      () => fail(new LockWarningError('NESTED_CALL_NOT_AWAITED', `Lock "${KEY}": use locks.detached().`)),
      '[NESTED_CALL_NOT_AWAITED] Use locks.detached().',
    ],
    'an invalid option': [async (locks) => locks.acquire(KEY, { ttl: SECRET as never }), 'Option "ttl" must be'],
    'an unknown option': [async (locks) => locks.acquire(KEY, { tll: 1 } as never), 'Valid options'],
    'a key with quotes': [
      async (locks) => locks.run(`a": ${SECRET}" cannot ${SECRET}`, 1 as never),
      'options come last',
    ],
    'a key that is too long': [async (locks) => locks.acquire(KEY.repeat(99)), 'Use an id'],
    'a value that is too long': [async (locks) => accounts(locks).byName(SECRET.repeat(99)), 'Use an id', 'example'],
    'a value of the wrong type': [async (locks) => accounts(locks).byId(SECRET), 'it is not'],
    'a large number': [async (locks) => accounts(locks).byName(LARGE), 'as a bigint', String(LARGE)],
    'a large number in lockKey': [() => lockKey`account:${LARGE}`, 'as a bigint', String(LARGE)],
    "a key function's error": [async (locks) => accounts(locks).byFunction(), 'Fix the error in its "cause"'],
    'a released handle': [
      async (locks) => (await locks.run(KEY, (lock) => lock)).serialize(),
      'andle was already released',
    ],
    'a downgrade of a plain lock': [async (locks) => (await locks.acquire(KEY)).downgrade(), 'The lock cannot be'],
    'currentLock outside the lock': [() => currentLock(KEY), 'call it in a @Locked method'],
    'an invalid hand-off': [async (locks) => locks.join(SECRET), '"serialize()"'],
    'an invalid cursor': [async (locks) => locks.list({ cursor: SECRET }), 'Omit it'],
    'an unknown task': [async (locks) => locks.pauseTask(SECRET), 'Use the name given to @CronLocked'],
  };

  describe.each(Object.entries(CASES))('for %s', (_, [cause, remedy, secret = SECRET]) => {
    test('has the remedy, and leaves the rest to the logs', async () => {
      const error = (await rejection((async () => cause(fixture.client()))())) as LockError;
      expect(error).toBeInstanceOf(LockError);
      expect(error.message).toContain(remedy);
      for (const part of [secret, SECRET, `-${process.pid}-`]) expect(error.message).not.toContain(part);
      expect(error.details).toContain(secret);
      expect(String(error)).toBe(`${error.name}: ${error.details}`);
      expect(error.stack).toContain(error.details);
      const details = [error.details, JSON.stringify(error.details).slice(1, -1)];
      const losing = Object.entries(LOGGERS).filter(([, log]) => !details.some((text) => log(error).includes(text)));
      expect(losing.map(([name]) => name)).toEqual([]);
    });
  });

  test.each([
    [
      'a decorator',
      () =>
        Reflect.decorate([Locked('a', { ttl: 'soon' as never })] as never, Accounts.prototype, 'byId', { value() {} }),
      "'soon'",
    ],
    [
      'a template',
      () => Reflect.decorate([Locked('a:<0><1>')] as never, Accounts.prototype, 'byId', { value() {} }),
      'a:<0><1>',
    ],
    ['a client', () => fixture.client({ wait: 'soon' as never }), "'soon'"],
  ])('is complete at startup, for %s', (_, start, part) => {
    const { message, details } = thrownBy(start) as LockError;
    expect(message).toContain(part);
    expect(message).toBe(details);
  });
});

test('A busy error has a stack trace only if somebody gets it', async () => {
  const locks = createLockClient({ store: 'memory' });
  const held = await locks.acquire('order');
  const frames: number[] = [];
  // oxlint-disable-next-line typescript/unbound-method -- only saved and restored
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.prepareStackTrace = (_, sites) => String(frames.push(sites.length));
  try {
    await locks.tryRun('order', () => undefined);
    await locks.run('order', () => undefined, { wait: 0 }).catch(() => undefined);
  } finally {
    Error.prepareStackTrace = prepareStackTrace;
  }
  expect([frames.map(Boolean), Error.stackTraceLimit]).toEqual([[false, true], stackTraceLimit]);
  await held.release();
  await locks.close();
});
