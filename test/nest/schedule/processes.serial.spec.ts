import { expect, test } from '@jest/globals';
import { clockOffsetEnv, forgetSharedClock } from '../../../testkit/servers/clock-offset.ts';
import type { ChildProcess } from '../../support/processes/child-process.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithFaketime } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

const NODE = new URL('./node.mjs', import.meta.url);
/** The number of ticks to observe for each of the two tasks, in each of the two groups of nodes. */
const TICKS = 8;
const TASKS = ['short', 'cooldown'];
/** What the scheduler logs on a busy machine when it reaches a tick a few milliseconds late. */
const LATE = /^\[Cron\] Missed execution deadline by \d+ms .* (Executing immediately|Skipping execution)/;

/** What a node did at a tick. */
interface Fired {
  readonly event: string;
  readonly task: string;
  readonly tick: number;
  readonly isTaken: boolean;
}

/** Three nodes whose clocks are 700 ms apart. */
class Nodes {
  readonly all: readonly ChildProcess[];

  constructor(fixture: LockFixture, name: string) {
    const config = { prefix: `${fixture.prefix}-${name}` };
    this.all = [0, 0.7, 1.4].map((ahead) => fixture.process(NODE, config, clockOffsetEnv(`+${ahead}s`)));
  }

  async started(): Promise<void> {
    await Promise.all(this.all.map(async (node) => node.waitForEvent('started')));
  }

  fired(task: string): Fired[] {
    const events = this.all.flatMap((node) => node.events as unknown as Fired[]);
    return events.filter((event) => event.task === task);
  }

  /** The first tick at which the last node to start has reached Redis. */
  joinedAt(): number {
    const firsts = this.all.map((node) =>
      node.events.find((each) => 'tick' in each && each['code'] !== 'LOCK_UNAVAILABLE'),
    );
    return Math.max(...firsts.map((event) => Number(event?.['tick'] ?? Infinity)));
  }

  /** The ticks since all nodes started, except the latest ones, which may not have reached every node yet. */
  ticks(task: string): number[] {
    const first = this.joinedAt();
    const ticks = [...new Set(this.fired(task).map(({ tick }) => tick))].sort((one, other) => one - other);
    return ticks.filter((tick) => tick > first && tick < Number(ticks.at(-1)) - 2);
  }

  /** Whether a node was stalled near a tick, by any of the clocks. Such a tick may go without a run. */
  isNearStall(tick: number): boolean {
    const stalls = this.all.flatMap((node) => node.events.filter(({ event }) => event === 'stalled'));
    return stalls.some(({ from, to }) => Number(from) - 2 < tick && tick < Number(to) + 2);
  }

  /**
   * The warnings, except those about a tick at which nodes were joining or stalled. A node whose clock is ahead then
   * reports a tick that one whose clock is behind may still run.
   */
  falseWarnings(): unknown[] {
    const warned = this.all.flatMap((node) => node.events.filter(({ event }) => event === 'warned'));
    return warned.filter(({ message, at }) => {
      const missed = /TASK_MISSED].* (\S+Z):/.exec(String(message))?.[1];
      const tick = missed ? Date.parse(missed) / 1_000 : Number(at);
      const isAboutTick = /TASK_(MISSED|SKIPPED)]/.test(String(message));
      return !isAboutTick || (tick > this.joinedAt() && !this.isNearStall(tick));
    });
  }

  end(): void {
    for (const node of this.all) {
      node.kill('SIGKILL');
      forgetSharedClock(node.pid);
    }
  }
}

describeWithFaketime('A scheduled task in several processes', () => {
  const fixture = LockFixture.use();

  /**
   * Waits for `count` undisturbed ticks after the given one. Returns the ticks that didn't have exactly one run, and
   * the errors that the nodes printed.
   */
  async function faults(nodes: Nodes, count = TICKS, after = 0): Promise<unknown[]> {
    const counts = (tick: number): boolean => tick > after && !nodes.isNearStall(tick);
    await waitFor(() => TASKS.every((task) => nodes.ticks(task).filter(counts).length >= count), {
      timeoutMs: 240_000,
      what: `${count} ticks`,
    });
    const wrong = TASKS.flatMap((task) =>
      nodes
        .ticks(task)
        .map((tick) => ({ task, tick, fired: nodes.fired(task).filter((each) => each.tick === tick) }))
        .filter(({ tick, fired }) => {
          const runs = fired.filter(({ event }) => event === 'ran').length;
          return runs > 1 || (runs === 0 && !nodes.isNearStall(tick));
        }),
    );
    const errors = nodes.all.flatMap((node) => node.errors.split('\n').filter((line) => line && !LATE.test(line)));
    return [...wrong, ...errors, ...nodes.falseWarnings()];
  }

  test('runs once per tick with 5 ms of work and clocks 700 ms apart, also with minHold: 1s and after a node is killed', async () => {
    const [whole, killed] = [new Nodes(fixture, 'whole'), new Nodes(fixture, 'killed')];
    try {
      await Promise.all([whole.started(), killed.started()]);
      // The node whose clock is ahead wins every tick, until it's killed between two ticks.
      const [, second, ahead] = killed.all as [ChildProcess, ChildProcess, ChildProcess];
      const lastOfKilled = async (): Promise<number> => {
        await waitFor(() => killed.ticks('short').length >= TICKS / 2, {
          timeoutMs: 240_000,
          what: 'half of the ticks',
        });
        const seen = second.events.length;
        await waitFor(() => second.events.slice(seen).filter(({ isTaken }) => isTaken === true).length >= 2);
        ahead.kill('SIGKILL');
        await ahead.exit();
        return Number(ahead.events.findLast((event) => 'tick' in event)?.['tick']);
      };
      const afterKill = lastOfKilled().then(async (tick) => faults(killed, TICKS / 2, tick));
      expect(await Promise.all([faults(whole), afterKill])).toEqual([[], []]);
    } finally {
      whole.end();
      killed.end();
    }
  }, 300_000);
});
