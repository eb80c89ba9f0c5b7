import { describe, expect, jest, test } from '@jest/globals';
import { Test } from '@nestjs/testing';
import { Idempotent, Locked, LockService, RedisLockModule, watchTransactions } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { MemoryFixture } from '../../support/fixtures/memory-fixture.js';
import { advanceUntilSettled } from '../../support/time/no-time.js';

const MINUTE = 60_000;

/** It has the shape of MongoDB's session, and notes how each transaction ends. */
class Session {
  readonly sent: string[] = [];
  /** What the next commit rejects with. */
  commitError: Error | undefined;

  withTransaction(): void {}
  advanceClusterTime(): void {}
  startTransaction(): void {}

  async commitTransaction(): Promise<void> {
    const error = this.commitError;
    this.commitError = undefined;
    this.sent.push('commit');
    if (error) throw error;
  }

  async abortTransaction(): Promise<void> {
    this.sent.push('abort');
  }

  async endSession(): Promise<void> {
    this.sent.push('end');
  }
}

class Service {
  runs = 0;

  @Locked('invoice')
  async locked(session: Session, ms = 0): Promise<void> {
    session.advanceClusterTime();
    this.runs++;
    if (ms > 0) await new Promise((resolve) => setTimeout(resolve, ms));
  }

  @Locked('import', { maxHold: '10m' })
  async importing(session: Session): Promise<void> {
    session.advanceClusterTime();
  }

  @Idempotent('payment')
  async once(session: Session): Promise<void> {
    session.advanceClusterTime();
    this.runs++;
  }
}

describe('A transaction without a callback', () => {
  const fixture = MemoryFixture.use();
  const pass = async (ms: number) => jest.advanceTimersByTimeAsync(ms);

  function begin() {
    const { client } = fixture.client({ store: fixture.store, slowWait: Infinity, warnings: { LONG_HOLD: 'off' } });
    const [service, session] = [new Service(), watchTransactions(new Session())];
    attachLocks(service, client);
    session.startTransaction();
    return { client, service, session };
  }

  test('gives up its locks and results two minutes after its last call, and then refuses more work and the commit', async () => {
    const { client, service, session } = begin();
    await service.once(session);
    await pass(MINUTE);
    await service.locked(session);
    await pass(2 * MINUTE - 1);
    expect(await client.isLocked('invoice')).toBe(true);
    await pass(1);
    expect(await client.isLocked('invoice')).toBe(false);
    expect(fixture.warnings).toEqual([expect.stringMatching(/^\[KEPT_BY_TRANSACTION].*two minutes.*"maxHold"/)]);
    const refusal = { code: 'LOCK_TRANSACTION', reason: 'rolledBack' };
    await expect(service.locked(session)).rejects.toMatchObject(refusal);
    await expect(session.commitTransaction()).rejects.toMatchObject(refusal);
    await session.abortTransaction();
    expect([session.sent, service.runs]).toEqual([['abort'], 2]);
    await service.once(session);
    expect(service.runs).toBe(3);
  });

  test('is not given up while a call runs', async () => {
    const { service, session } = begin();
    await service.locked(session);
    await Promise.all([service.locked(session, 5 * MINUTE), pass(6 * MINUTE)]);
    await session.commitTransaction();
    expect([session.sent, fixture.warnings]).toEqual([['commit'], []]);
  });

  test('counts an idempotent repeat as a call', async () => {
    const { client, service, session } = begin();
    await client.idempotent('payment', () => undefined);
    await service.locked(session);
    await pass(MINUTE);
    await service.once(session);
    await pass(2 * MINUTE - 1);
    expect([await client.isLocked('invoice'), service.runs]).toEqual([true, 1]);
    await pass(1);
    expect(await client.isLocked('invoice')).toBe(false);
  });

  test('is not given up while its lock, which was taken first, is still held', async () => {
    const { client, service, session } = begin();
    const working = client.run('invoice', async () => {
      await service.locked(session);
      await new Promise((resolve) => setTimeout(resolve, 5 * MINUTE));
      await session.commitTransaction();
    });
    await Promise.all([working, pass(5 * MINUTE)]);
    expect([session.sent, fixture.warnings]).toEqual([['commit'], []]);
  });

  test('is given up once the holder of such a lock has ended', async () => {
    const { client, service, session } = begin();
    const working = client.run('invoice', async () => {
      await service.locked(session);
      await new Promise((resolve) => setTimeout(resolve, 3 * MINUTE));
    });
    await Promise.all([working, pass(4 * MINUTE - 1)]);
    expect(await client.isLocked('invoice')).toBe(true);
    await pass(1);
    expect(await client.isLocked('invoice')).toBe(false);
  });

  test('keeps a lock with maxHold for that long', async () => {
    const { client, service, session } = begin();
    await service.importing(session);
    await pass(10 * MINUTE - 1);
    expect(await client.isLocked('import')).toBe(true);
    await pass(1);
    await expect(session.commitTransaction()).rejects.toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
  });

  test('is not blamed for the next holder of a lock that it has lost', async () => {
    const { client, service, session } = begin();
    await service.importing(session);
    await pass(10 * MINUTE);
    await fixture.client({ store: fixture.store }).client.acquire('import');
    expect(await client.tryRun('import', () => 1)).toMatchObject({ ran: false });
    expect(fixture.warnings.join()).not.toContain('KEPT_BY_TRANSACTION');
  });

  test('keeps its locks and results for the retry of a commit whose result is unknown', async () => {
    const { client, service, session } = begin();
    await Promise.all([service.locked(session), service.once(session)]);
    session.commitError = Object.assign(new Error('no reply'), { hasErrorLabel: () => true });
    await expect(session.commitTransaction()).rejects.toThrow('no reply');
    expect(await client.isLocked('invoice')).toBe(true);
    await session.commitTransaction();
    await service.once(session);
    expect([await client.isLocked('invoice'), service.runs]).toEqual([false, 2]);
  });

  test('frees its locks after any other failed commit, and refuses another one', async () => {
    const { client, service, session } = begin();
    await service.locked(session);
    session.commitError = new Error('conflict');
    await expect(session.commitTransaction()).rejects.toThrow('conflict');
    expect(await client.isLocked('invoice')).toBe(false);
    await expect(session.commitTransaction()).rejects.toMatchObject({ reason: 'rolledBack' });
  });

  test('can commit in the last hook of a shutdown, which does not wait for it before', async () => {
    const session = watchTransactions(new Session());
    const batch = { provide: 'batch', useValue: { onApplicationShutdown: async () => session.commitTransaction() } };
    const imports = [RedisLockModule.forRoot({ store: 'memory', logger: { warn() {} } })];
    const app = await (await Test.createTestingModule({ imports, providers: [Service, batch] }).compile()).init();
    session.startTransaction();
    const began = Date.now();
    await advanceUntilSettled(Promise.all([app.get(Service).locked(session, 300), app.close()]));
    expect(session.sent).toEqual(['commit']);
    expect(Date.now() - began).toBeLessThan(400);
  });

  test('leaves a shutdown waiting for the call that holds its key, once it has committed', async () => {
    const session = watchTransactions(new Session());
    const order: string[] = [];
    const hook = { provide: 'hook', useValue: { beforeApplicationShutdown: () => order.push('hook') } };
    const imports = [RedisLockModule.forRoot({ store: 'memory' })];
    const app = await (await Test.createTestingModule({ imports, providers: [Service, hook] }).compile()).init();
    const working = app.get(LockService).run('invoice', async () => {
      session.startTransaction();
      await app.get(Service).locked(session);
      await session.commitTransaction();
      await new Promise((resolve) => setTimeout(resolve, 300));
      order.push('work');
    });
    await pass(100);
    await advanceUntilSettled(Promise.all([working, app.close()]));
    expect(order).toEqual(['work', 'hook']);
  });

  test("sends a commit that isn't awaited before what follows it, and counts it", async () => {
    const { service, session } = begin();
    await service.once(session);
    await Promise.all([session.commitTransaction(), session.abortTransaction(), session.endSession()]);
    await service.once(session);
    expect([session.sent, service.runs]).toEqual([['commit', 'end'], 1]);
  });
});
