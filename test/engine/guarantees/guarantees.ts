import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { expectBetween, certain } from '../../support/assertions/bounds.js';
import { aborted, recordEvents, rejection, timed } from '../../support/assertions/outcomes.js';
import { RecordedTelemetry } from '../../support/doubles/recorded-telemetry.js';
import { VirtualFixture, type Backend } from '../../support/virtual/virtual-fixture.js';
import { KEY, WAYS, type Way, type Work } from './ways.js';

/** How long the key's holder stays after the call, in ms: less than the time for local hand-overs. */
const HELD_MS = 20;

/** What round trips and the jitter of a poll can add to a time, in ms. */
const SLACK_MS = 20;

/** A caller that gets the key in one way, and a rival that asks for the key once the work has started. */
class Scene {
  readonly telemetry = new RecordedTelemetry();
  readonly client: LockClient;
  readonly other: LockClient;
  before: LockHandle | undefined;
  private startedAt = NaN;
  /** How long after the start of the work the rival got the key, and its token. */
  rival!: Promise<{ ms: number; token: number }>;

  constructor(
    private readonly fixture: VirtualFixture,
    private readonly way: Way,
  ) {
    this.client = fixture.client({ telemetry: this.telemetry });
    this.other = fixture.client();
  }

  /** The ms since the work has started. */
  get elapsedMs(): number {
    return this.fixture.now - this.startedAt;
  }

  /** Makes the call, and lets whoever holds the key release it. */
  async run(options: LockOptions, work: Work): Promise<unknown> {
    await this.occupy(options);
    void this.fixture.sleep(HELD_MS).then(async () => this.before?.release());
    return this.call(options, work);
  }

  async occupy(options: LockOptions): Promise<void> {
    const { behind, exclusive } = this.way;
    if (!behind) return;
    const holder = behind.holder === 'this process' ? this.client : this.other;
    this.before = await holder.acquire(KEY, { ...exclusive, ...behind.options?.(options) });
  }

  async call(options: LockOptions, work: Work): Promise<unknown> {
    const { fixture, way, client, other } = this;
    const start: Work = async (lock) => {
      this.startedAt = fixture.now;
      const note = ({ fencingToken }: LockHandle) => ({ ms: this.elapsedMs, token: fencingToken });
      this.rival = other.detached(async () => other.run(KEY, note, { ...way.exclusive, wait: '1h' }));
      return work(lock);
    };
    return way.call(client, start, options, other);
  }
}

/** Tests each promise of a lock in each way to get it. */
export function testGuarantees(backend: Backend): void {
  const fixture = VirtualFixture.use(backend);

  describe.each(WAYS.filter(({ onRedlock }) => onRedlock ?? backend !== 'redlock'))('that is $name:', (way) => {
    /** A grant's time, and with it its `minHold`, begins when it's made. That of a hand-over is up to 50 ms older. */
    const early = way.path === 'handed_over' ? HELD_MS + SLACK_MS : SLACK_MS;

    /** Asserts when the rival has got the key, and that nothing is left afterwards. */
    async function expectRivalAt(scene: Scene, leastMs: number, mostMs: number): Promise<void> {
      expectBetween((await scene.rival).ms, leastMs, mostMs + SLACK_MS);
      await fixture.expectNothingLeft();
    }

    test('a renewed lease starts at its full length, and outlasts a blocked loop and an outage', async () => {
      const scene = new Scene(fixture, way);
      await scene.run({ ttl: '20s' }, async (lock) => {
        expectBetween(lock.remaining, certain(20_000) - early, certain(20_000));
        await fixture.block(scene.client, 9_000);
        await fixture.sleep(1_000);
        const restore = backend === 'memory' ? undefined : fixture.cutOff(scene.client);
        await fixture.sleep(9_000);
        restore?.();
        await fixture.sleep(12_000);
        lock.assertHeld();
      });
      await expectRivalAt(scene, 31_000, 31_000);
    });

    if (backend !== 'memory') {
      test('a disconnected holder blocks the key for its ttl, and its signal aborts before the key is free', async () => {
        const scene = new Scene(fixture, way);
        const run = scene.run({ ttl: '5s' }, async (lock) => {
          fixture.cutOff(scene.client);
          await aborted(lock);
          expectBetween(scene.elapsedMs, certain(5_000) - early, certain(5_000) + 2);
        });
        expect(await rejection(run)).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
        expectBetween((await scene.rival).ms, 5_000 - early, 5_000 + SLACK_MS);
      });
    }

    test.each([500, 5_000])('a fixed lease expires after its ttl of %d ms', async (ttl) => {
      const scene = new Scene(fixture, way);
      const run = scene.run({ ttl, renew: false }, async (lock) => {
        await aborted(lock);
        expectBetween(scene.elapsedMs, certain(ttl) - SLACK_MS, certain(ttl) + 2);
      });
      expect(await rejection(run)).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
      await expectRivalAt(scene, certain(ttl) - SLACK_MS, ttl);
    });

    test.each([
      ['sets a longer lease', 500, 1_000],
      ['never shortens a lease', 6_000, 4_000],
    ])('extend %s', async (_, ttl, extension) => {
      const scene = new Scene(fixture, way);
      const leaseMs = Math.max(ttl, extension);
      await scene.run({ ttl, renew: false, onLost: 'warn' }, async (lock) => {
        expectBetween(await lock.extend(extension), certain(leaseMs) - SLACK_MS, certain(leaseMs));
        await aborted(lock);
      });
      await expectRivalAt(scene, certain(leaseMs) - SLACK_MS, leaseMs);
    });

    test('the lock is lost at maxHold', async () => {
      const scene = new Scene(fixture, way);
      const run = scene.run({ ttl: '900ms', maxHold: '2s' }, aborted);
      expect(await rejection(run)).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
      await expectRivalAt(scene, 2_000 - SLACK_MS, 2_000);
    });

    test.each(['1s', '30s'] as const)('minHold keeps the key locked, with ttl %s', async (ttl) => {
      const scene = new Scene(fixture, way);
      await scene.run({ ttl, minHold: '4s' }, async () => fixture.sleep(100));
      expectBetween(scene.elapsedMs, 100, 100 + SLACK_MS);
      await expectRivalAt(scene, 4_000 - early, 4_000);
    });

    test.each(['throw', 'warn'] as const)('onLost: %s decides what the caller gets', async (onLost) => {
      const scene = new Scene(fixture, way);
      const run = scene.run({ onLost }, async () => {
        await scene.other.forceRelease(KEY);
        await scene.rival;
        // A nested call releases nothing, so it learns of the loss only from a renewal.
        if (way.isNested) await fixture.sleep(10_000);
        return 'result';
      });
      if (onLost === 'warn') expect(await run).toBe('result');
      else expect(await rejection(run)).toMatchObject({ code: 'LOCK_LOST' });
      await fixture.expectNothingLeft();
    });

    test('the token grows, and events and metrics record the acquisition and the release', async () => {
      const scene = new Scene(fixture, way);
      const [acquired, released] = [recordEvents(scene.client, 'acquired'), recordEvents(scene.client, 'released')];
      const token = (await scene.run({}, async (lock) => lock.fencingTokens.get(KEY))) as number;
      expect(token).toBeGreaterThan(scene.before?.fencingToken ?? 0);
      expect((await scene.rival).token).toBeGreaterThan(token);
      await fixture.expectNothingLeft();

      const isOwn = (event: { key: string; fencingToken: number }) => event.key === KEY && event.fencingToken === token;
      expect(released.filter(isOwn)).toMatchObject([{ outcome: 'released' }]);
      expect(acquired.filter(isOwn)).toHaveLength(1);
      expect(released).toHaveLength(acquired.length);
      const stats = scene.client.stats().templates.find(({ template }) => template === KEY);
      expect(stats).toMatchObject({ held: 0, waiting: 0, timeouts: 0, busy: 0, lost: 0 });
      if (!way.path) return;
      expect(stats?.contentions).toBe(way.behind ? 1 : 0);
      const heard = scene.telemetry.heard.filter((line) => /waits|acquired/.test(line));
      expect(heard.at(-1)).toContain(`${KEY} acquired ${way.path}`);
      expect(heard.includes(`${KEY} waits`)).toBe(way.behind !== undefined);
    });

    if (way.behind) {
      test.each<[string, () => LockOptions, string, number]>([
        ['wait', () => ({ wait: 200 }), 'LOCK_TIMEOUT', 200],
        ['wait: 0', () => ({ wait: 0 }), 'LOCK_BUSY', 0],
        ['signal', () => ({ signal: AbortSignal.timeout(200) }), 'LOCK_ABORTED', 200],
      ])('%s ends the wait', async (_, options, code, atMs) => {
        const scene = new Scene(fixture, way);
        await scene.occupy({});
        // Several keys are tried again if another client has only just taken one.
        await fixture.sleep(110);
        const refused = recordEvents(scene.client, 'refused');
        const { result, ms } = await timed(async () => rejection(scene.call(options(), async () => undefined)));
        expect(result).toMatchObject({ code, key: KEY });
        expectBetween(ms, atMs - 1, atMs + SLACK_MS);
        expect(refused).toMatchObject([{ code, key: KEY }]);
        await scene.before?.release();
        await fixture.expectNothingLeft();
      });
    }
  });
}
