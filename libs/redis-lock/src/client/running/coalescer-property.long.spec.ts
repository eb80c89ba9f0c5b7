import { getEventListeners } from 'node:events';
import { describe, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { isLockError, type LockClient } from 'nestjs-redis-lock/core';
import { coreOf } from '../core-of.js';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { advanceUntilSettled } from '../../../../../test/support/time/no-time.js';
import { recordEvents } from '../../../../../test/support/assertions/outcomes.js';
import { SEED } from '../../../../../test/support/assertions/seed.js';

/** What one caller does. Times are in ms, and few enough that many things happen at once. */
const plans = fc.record({
  node: fc.nat(1),
  after: fc.constantFrom(0, 0, 1, 5, 10),
  coalesce: fc.constantFrom('next' as const, 'running' as const),
  wait: fc.constantFrom(0, 5, 10, Infinity, Infinity),
  abortAfter: fc.option(fc.constantFrom(0, 1, 5, 10), { freq: 2 }),
  workMs: fc.constantFrom(0, 5, 10, 20),
  fails: fc.boolean(),
});
type Plan = typeof plans extends fc.Arbitrary<infer Value> ? Value : never;

/** `…At` counts events, since many share a millisecond. */
interface Call {
  readonly plan: Plan;
  readonly calledAt: number;
  readonly signal: AbortSignal;
  /** The run that did its work. */
  own?: Run;
  /** The run whose result or error it got. */
  got?: Run;
  refusal?: string;
}

interface Run {
  readonly of: Call;
  readonly startedAt: number;
  endedAt?: number;
}

class WorkFailed extends Error {
  constructor(readonly run: Run) {
    super('The work failed');
  }
}

async function pause(ms: number): Promise<void> {
  if (ms > 0) await new Promise((resolve) => setTimeout(resolve, ms));
}

describe('coalesce, with random arrivals, errors and aborts on two nodes', () => {
  const fixture = MemoryFixture.use();

  /** A client whose acquires take this long to get a reply. */
  function clientWith(latencyMs: number): LockClient {
    const { client, link } = fixture.client();
    const acquire = link.acquire.bind(link);
    link.acquire = async (command) => {
      const reply = await acquire(command);
      await pause(latencyMs);
      return reply;
    };
    return client;
  }

  async function play(clients: readonly LockClient[], all: readonly Plan[]): Promise<Call[]> {
    let events = 0;
    const calls: Call[] = [];
    for (const plan of all) {
      const { node, after, coalesce, wait, abortAfter, workMs, fails } = plan;
      if (after > 0) await fixture.pass(after);
      const leaving = new AbortController();
      const call: Call = { plan, calledAt: ++events, signal: leaving.signal };
      calls.push(call);
      const work = async (): Promise<Run> => {
        const run: Run = (call.own = { of: call, startedAt: ++events });
        await pause(workMs);
        run.endedAt = ++events;
        if (fails) throw new WorkFailed(run);
        return run;
      };
      void clients[node]?.run('order', work, { coalesce, wait, signal: call.signal }).then(
        (run) => (call.got = run),
        (error: unknown) => {
          if (error instanceof WorkFailed) call.got = error.run;
          else call.refusal = isLockError(error) ? error.code : String(error);
        },
      );
      if (abortAfter === 0) leaving.abort();
      else if (abortAfter) setTimeout(() => leaving.abort(), abortAfter);
    }
    await fixture.pass(2_000);
    return calls;
  }

  function expectRightOutcome({ plan, calledAt, signal, own, got, refusal }: Call): void {
    // Its work runs only for a caller that is still there.
    expect(own === undefined || own === got).toBe(true);
    const refusals = [undefined, signal.aborted && 'LOCK_ABORTED', plan.wait === 0 && 'LOCK_BUSY'];
    // A deadline that passes before the store has replied is reported as the store's fault.
    if (plan.wait > 0 && plan.wait < Infinity) refusals.push('LOCK_TIMEOUT', 'LOCK_UNAVAILABLE');
    expect(refusals).toContain(refusal);
    expect(got ?? refusal).toBeDefined();
    if (!got) return;
    expect(got.of.plan.node).toBe(plan.node);
    expect(got.endedAt).toBeGreaterThan(calledAt);
    if (plan.coalesce !== 'next') return;
    expect(got.startedAt).toBeGreaterThan(calledAt);
    expect(got.of.calledAt).toBeGreaterThanOrEqual(calledAt);
  }

  /** A run serves every caller of its node that was waiting, and no 'running' caller waits for the one after it. */
  function expectShared(run: Run, calls: readonly Call[]): void {
    for (const { plan, calledAt, got } of calls) {
      if (plan.node !== run.of.plan.node || !got || got.startedAt <= run.startedAt) continue;
      expect(calledAt).toBeGreaterThan(plan.coalesce === 'next' ? run.startedAt : (run.endedAt ?? Infinity));
    }
  }

  test("gives every 'next' caller a run that began after its call, and leaves nothing behind", async () => {
    const property = fc.property(fc.array(plans, { minLength: 1, maxLength: 16, size: 'max' }), async (all) => {
      const clients = [clientWith(0), clientWith(2)];
      const acquired = clients.map((client) => recordEvents(client, 'acquired'));
      try {
        const calls = await play(clients, all);
        for (const call of calls) expectRightOutcome(call);
        const runs = calls.flatMap(({ own }) => own ?? []).toSorted((one, other) => one.startedAt - other.startedAt);
        runs.forEach((run, index) => {
          expect(run.startedAt).toBeGreaterThan(runs[index - 1]?.endedAt ?? 0);
          expectShared(run, calls);
        });
        // A lock goes unused only if it was on its way when its caller left.
        const aborted = calls.filter(({ refusal }) => refusal === 'LOCK_ABORTED');
        expect(acquired.flat().length).toBeLessThanOrEqual(runs.length + aborted.length);
        await fixture.expectFree();
        expect(calls.flatMap(({ signal }) => getEventListeners(signal, 'abort'))).toEqual([]);
        expect(clients.flatMap(runsKeptBy)).toEqual([]);
      } finally {
        await advanceUntilSettled(Promise.all(clients.map(async (client) => client.close())));
      }
      expect(jest.getTimerCount()).toBe(0);
    });
    await fc.assert(property, { seed: SEED, numRuns: 300 });
  }, 120_000);
});

/** The keys for which a client still has a run. No public member shows them. */
function runsKeptBy(client: LockClient): string[] {
  type Runs = Record<'pendingByKey' | 'runningByKey', Map<string, unknown>>;
  const runs = (Reflect.get(coreOf(client), 'coalescers') as WeakMap<object, Runs>).get(coreOf(client));
  return runs ? [...runs.pendingByKey.keys(), ...runs.runningByKey.keys()] : [];
}
