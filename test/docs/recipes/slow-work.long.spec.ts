import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { LockService, MemoryLockStore, RedisLockModule } from 'nestjs-redis-lock';
import { Logs } from '../../nest/support/nest-fixture.js';
import { sleep } from '../../support/doubles/link.js';
import { deferred } from '../../support/time/wait-for.js';
import { deliver, importConsumer, orderInvoice } from './queue-recipes.js';
import { importRecipe } from './recipe.js';

const MINUTE = 60_000;
/** Two o'clock in Paris. */
const TICK = Date.parse('2030-03-01T01:00Z');

const { lockOptions } = await importRecipe<{ lockOptions: object }>('docs/getting-started.md', 'const lockOptions');
const hang = async (): Promise<void> => deferred().promise;

let store: MemoryLockStore;

beforeEach(() => {
  jest.useFakeTimers({ now: TICK - 1_000, doNotFake: ['nextTick', 'queueMicrotask'] });
  store = new MemoryLockStore();
});

// The nodes own nothing but fake timers, so this ends them all, including the crashed ones.
afterEach(() => void jest.useRealTimers());

/** Starts a node with the options from getting started. After `crash()`, none of its commands reach the store. */
async function startNode(...providers: Type[]) {
  let hasCrashed = false;
  const link = new Proxy(store, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]): unknown => {
        if (!hasCrashed) return member.apply(target, args);
        return name === 'renew' ? (args[0] as unknown[]).map(hang) : hang();
      };
    },
  });
  const imports = [ScheduleModule.forRoot(), RedisLockModule.forRoot({ ...lockOptions, store: link })];
  const app = await Test.createTestingModule({ imports, providers }).setLogger(new Logs()).compile();
  await app.init();
  return { app, locks: app.get(LockService), crash: () => void (hasCrashed = true) };
}

/** Lets two minutes pass, and returns the call's result or error. */
async function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  const outcome = call.catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(2 * MINUTE);
  return outcome;
}

async function importExport(upload: (line: string) => Promise<void>): Promise<Type> {
  const { Invoices } = await importRecipe<{ Invoices: Type }>('docs/scheduled-tasks.md', 'class Invoices', {
    given: { upload },
    replace: ['console.log', 'await upload'],
  });
  return Invoices;
}

test('a nightly export of six minutes runs once on two nodes', async () => {
  const upload = jest.fn(async () => sleep(6 * MINUTE));
  const Invoices = await importExport(upload);
  await startNode(Invoices);
  await startNode(Invoices);
  await jest.advanceTimersByTimeAsync(20 * MINUTE);
  expect(upload).toHaveBeenCalledTimes(1);
});

test("another node exports the same day after the first one's crash", async () => {
  const exported: string[] = [];
  const first = await startNode(await importExport(hang));
  await jest.advanceTimersByTimeAsync(2_000);
  await startNode(await importExport(async (line) => void exported.push(line)));
  first.crash();
  await jest.advanceTimersByTimeAsync(20 * MINUTE);
  expect(exported).toEqual(['Exporting up to 2030-03-01T01:00:00.000Z, attempt 2']);
});

describe('The task that bills 40 customers', () => {
  const CUSTOMERS = Array.from({ length: 40 }, (_, id) => id);
  const EACH_ONCE = CUSTOMERS.map((id) => `bill:${id}:${TICK}`).sort();

  /** Starts two nodes, of which the first takes the tick. A charge takes two minutes, and fails once for `failing`. */
  async function startBilling(failing: number[], replace?: [RegExp, string]) {
    const willFail = new Set(failing);
    const invoices: number[] = [];
    const charges: string[] = [];
    const attempts: { billed: number; inProgress: number }[] = [];
    const given = {
      findUnbilled: async () => {
        attempts.push({ billed: invoices.length, inProgress: charges.length - invoices.length });
        return CUSTOMERS.filter((id) => !invoices.includes(id));
      },
      hasInvoice: async (id: number) => invoices.includes(id),
      saveInvoice: async (id: number) => void invoices.push(id),
      charge: async (id: number, key: string) => {
        if (willFail.delete(id)) throw new Error('The provider answered 502');
        charges.push(key);
        await sleep(2 * MINUTE);
      },
    };
    const { Billing } = await importRecipe<{ Billing: Type }>('docs/scheduled-tasks.md', 'class Billing', {
      given,
      ...(replace && { replace }),
    });
    const { locks } = await startNode(Billing);
    await jest.advanceTimersByTimeAsync(2_000);
    await startNode(Billing);
    return { locks, charges, attempts };
  }

  test('retries only the customer that failed, once all others are done', async () => {
    const { locks, charges, attempts } = await startBilling([3]);
    await jest.advanceTimersByTimeAsync(30 * MINUTE);
    expect(attempts.slice(1)).toEqual([{ billed: 39, inProgress: 0 }]);
    expect(charges.sort()).toEqual(EACH_ONCE);
    const [task] = await locks.listTasks();
    expect([task?.health.state, task?.lastFailure?.error]).toEqual(['ok', expect.stringContaining('answered 502')]);
  });

  test('would run beside its retry with a plain Promise.all', async () => {
    const { attempts } = await startBilling([3], [/lock\.assertHeld\(\);(.*)Promise\.allSettled/s, '$1Promise.all']);
    await jest.advanceTimersByTimeAsync(6 * MINUTE);
    expect(attempts.slice(1)).toEqual([{ billed: 10, inProgress: 5 }]);
  });

  test('charges everybody once if the retry starts beside a run that has lost its lock', async () => {
    const { locks, charges, attempts } = await startBilling([]);
    await locks.forceRelease('scheduler:billing');
    await jest.advanceTimersByTimeAsync(40 * MINUTE);
    expect(charges.sort()).toEqual(EACH_ONCE);
    expect((await locks.listTasks())[0]?.health.state).toBe('ok');
    expect(attempts[1]).toEqual({ billed: 0, inProgress: 5 });
  });
});

test.each([
  ['had joined the shared hold', 0],
  ['came too late to join', 2 * MINUTE],
])('a redelivered job sends the invoice after the crash of a worker that %s', async (_when, queuedMs) => {
  const [web, first, second] = [await startNode(), await startNode(), await startNode()];
  let sent = 0;
  const send = jest.fn(async (): Promise<void> => void sent++).mockImplementationOnce(hang);
  const work = await orderInvoice(web.locks, send);
  await jest.advanceTimersByTimeAsync(queuedMs);
  void work(first.locks);
  await jest.advanceTimersByTimeAsync(1_000);
  first.crash();
  expect([await outcomeOf(work(second.locks)), sent]).toEqual([undefined, 1]);
});

test('a job fails if its shared hold is lost while it sends the invoice', async () => {
  const [web, worker] = [await startNode(), await startNode()];
  const work = await orderInvoice(web.locks, async () => {
    await web.locks.forceRelease('invoice:7');
    await sleep(MINUTE);
  });
  expect(await outcomeOf(work(worker.locks))).toMatchObject({ code: 'LOCK_LOST', key: 'invoice:7' });
});

test("the consumer credits once although a nested call's lock was busy", async () => {
  let credits = 0;
  const DepositsConsumer = await importConsumer(async (): Promise<void> => {
    credits++;
    await locks.run('statement:7', async () => undefined);
  });
  const { app, locks } = await startNode(DepositsConsumer);
  const busy = await (await startNode()).locks.acquire('statement:7');
  expect(await outcomeOf(deliver(app.get(DepositsConsumer)))).toBe('requeue');
  await busy.release();
  expect(await outcomeOf(deliver(app.get(DepositsConsumer)))).toBe('ack');
  expect(credits).toBe(1);
});

test('the consumer does not requeue a message that fails with its own error', async () => {
  const DepositsConsumer = await importConsumer(async () => Promise.reject(new Error('No such account')));
  const { app } = await startNode(DepositsConsumer);
  expect(await outcomeOf(deliver(app.get(DepositsConsumer)))).toBe('dead letter');
});
