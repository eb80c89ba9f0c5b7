import { describe, expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { Traffic } from '../../support/workloads/traffic.js';
import { VirtualFixture, type Backend } from '../../support/virtual/virtual-fixture.js';

type Call = (locks: LockClient, key: string, work: () => Promise<void>, n: number) => Promise<unknown>;

const fair = { fair: true };
const side = (n: number): 'read' | 'write' => (n % 2 ? 'read' : 'write');

const TYPES: [name: string, backend: Backend, call: Call][] = [
  ['a plain lock', 'redis', (locks, key, work) => locks.run(key, work)],
  ['a fair lock', 'redis', (locks, key, work) => locks.run(key, work, fair)],
  ['a fixed lease', 'redis', (locks, key, work) => locks.run(key, work, { renew: false })],
  ['different leases', 'redis', (locks, key, work, n) => locks.run(key, work, { ttl: n % 2 ? '20s' : '30s' })],
  ['a semaphore', 'redis', (locks, key, work) => locks.semaphore(key, { permits: 2 }).run(work)],
  ['a fair semaphore', 'redis', (locks, key, work) => locks.semaphore(key, { permits: 2 }).run(work, fair)],
  ['a read/write lock', 'redis', (locks, key, work, n) => locks.readWrite(key)[side(n)].run(work)],
  ['a fair read/write lock', 'redis', (locks, key, work, n) => locks.readWrite(key)[side(n)].run(work, fair)],
  ['several keys', 'redis', (locks, key, work, n) => locks.run([key, `user:${n}`], work)],
  ['several fair keys', 'redis', (locks, key, work, n) => locks.run([key, `user:${n}`], work, fair)],
  [
    'an idempotent call',
    'redis',
    (locks, key, work, n) => locks.idempotent(`event:${n}`, () => locks.run(key, work), { keep: '1s' }),
  ],
  ['Redlock', 'redlock', (locks, key, work) => locks.run(key, work)],
];

/** One holder at a time serves about 16 calls a second. */
const WORK_MS = 40;
const CALM_RATE = 6;
const HIGH_RATE = 200;

/** Long enough for earlier callers to time out with the default `wait`, and for the clients to reconnect. */
const RECOVERY_MS = 7_000;

describe.each(TYPES)('Calls for %s that keep arriving', (_, backend, call) => {
  const fixture = VirtualFixture.use(backend);
  const work = async (): Promise<void> => fixture.sleep(WORK_MS);

  async function start(keyOf: (n: number) => string = () => 'shop', nodeCount = 3): Promise<Traffic> {
    fixture.latency = 10;
    const nodes = Array.from({ length: nodeCount }, () => fixture.client());
    const traffic = new Traffic((n) => call(nodes[n % nodeCount]!, keyOf(n), work, n));
    await traffic.offer(CALM_RATE, 1_000);
    return traffic;
  }

  async function expectRecovery(traffic: Traffic, warningMs = 0): Promise<void> {
    await traffic.offer(CALM_RATE, RECOVERY_MS);
    const { errors } = await traffic.offer(CALM_RATE, 2_000);
    expect(await errors).toEqual([]);
    await fixture.sleep(warningMs);
    await fixture.expectNothingLeft();
  }

  test('are still served while their key is overloaded, and all succeed afterwards', async () => {
    const traffic = await start();
    // Until the first callers reach their deadline, the lock serves all that it can.
    const { served: capacity } = await traffic.offer(HIGH_RATE, 3_000);
    await traffic.offer(HIGH_RATE, 3_000);
    const { served, errors } = await traffic.offer(HIGH_RATE, 3_000);
    expect(served).toBeGreaterThan(capacity / 2);
    await expectRecovery(traffic);
    for (const error of await errors) expect(error).toMatchObject({ code: 'LOCK_TIMEOUT' });
  });

  test('succeed after they have overloaded Redis', async () => {
    const traffic = await start((n) => `shop:${n}`, 1);
    for (const server of fixture.servers) server.argumentMs = backend === 'redlock' ? 0.2 : 1;
    const { errors } = await traffic.offer(backend === 'redlock' ? 400 : 150, 8_000);
    await traffic.offer(CALM_RATE, RECOVERY_MS);
    // The overload warning clears 10 s after the last refused call.
    await expectRecovery(traffic, 10_000);
    expect(fixture.warnings).toContainEqual(expect.stringMatching(/REDIS_REFUSING.*overloaded/));
    expect(await errors).not.toEqual([]);
  });

  test.each([
    ['stalled', () => fixture.stallServers(8_000)],
    ['been down', () => void setTimeout(fixture.stopServers(), 8_000)],
  ])('succeed after Redis has %s', async (_trouble, begin) => {
    const traffic = await start();
    begin();
    const { errors } = await traffic.offer(CALM_RATE, 8_000);
    await expectRecovery(traffic);
    expect(await errors).not.toEqual([]);
  });

  test('all succeed behind a frozen node with many waiters, and after it has woken up', async () => {
    const traffic = await start();
    const [holder, frozen] = [fixture.client(), fixture.client({ wait: '1m' })];
    await fixture.sleep(1_000);
    const slowly = async (): Promise<void> => fixture.sleep(500);
    const holding = [-2, -4].map(async (n) => call(holder, 'shop', slowly, n));
    await fixture.sleep(100);
    const waiting = Array.from({ length: 12 }, async (_each, n) => call(frozen, 'shop', work, -10 - 2 * n));
    await fixture.sleep(300);
    void fixture.block(frozen, 15_000);
    await Promise.race(holding);
    const { errors } = await traffic.offer(CALM_RATE, 15_000);
    expect(await errors).toEqual([]);
    await Promise.all([...holding, ...waiting]);
    await expectRecovery(traffic);
  });
});

describe('A Redis with little spare capacity', () => {
  const fixture = VirtualFixture.use();

  test.each<[string, (locks: LockClient, key: string) => Promise<unknown>]>([
    ['fence', (locks, key) => locks.fence(key, 1)],
    ['isLocked', (locks, key) => locks.isLocked(key)],
  ])('recovers from too many calls of %s', async (_, call) => {
    const locks = fixture.client();
    const traffic = new Traffic((n) => call(locks, `order:${n}`));
    await traffic.offer(40, 500);
    fixture.servers[0]!.argumentMs = 3;
    const overload = await traffic.offer(300, 5_000);
    await traffic.offer(40, 20_000);
    const { errors } = await traffic.offer(40, 2_000);
    expect(await errors).toEqual([]);
    expect(await overload.errors).not.toEqual([]);
  });

  test('recovers from too many locks with a short lease', async () => {
    const locks = fixture.client({ ttl: '2s' });
    const traffic = new Traffic((n) => locks.run(`order:${n}`, async () => fixture.sleep(500)));
    await traffic.offer(20, 500);
    fixture.servers[0]!.argumentMs = 1;
    const overload = await traffic.offer(150, 12_000);
    await traffic.offer(20, 10_000);
    const { errors } = await traffic.offer(20, 2_000);
    expect(await errors).toEqual([]);
    expect(await overload.errors).not.toEqual([]);
  });

  test('receives the retry of an unanswered renewal only after a quarter of the lease', async () => {
    const locks = fixture.client();
    const lock = await locks.acquire('order', { ttl: '3s' });
    const log = await fixture.commandLog();
    const deliver = fixture.holdReplies(locks);
    await fixture.sleep(2_500);
    expect(await log.count('renew')).toBe(2);
    deliver();
    expect(await lock.release()).toBe('released');
  });

  test('gets no more reads for an idempotent call that was aborted', async () => {
    const locks = fixture.client();
    await locks.isLocked('order');
    const log = await fixture.commandLog();
    fixture.holdReplies(locks);
    // The first call asks for the lock with its read, and the second only reads.
    const signal = AbortSignal.timeout(100);
    const call = async (): Promise<void> =>
      expect(locks.idempotent('order', () => 1, { signal })).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await Promise.all([call(), call()]);
    await fixture.sleep(1_800);
    expect(await log.tally()).toMatchObject({ claim: 1, readAnswer: 1 });
  });
});

describe('Redlock with one slow server', () => {
  const fixture = VirtualFixture.use('redlock');

  test("serves every call, and drops that server's backlog", async () => {
    const locks = fixture.client();
    const traffic = new Traffic((n) => locks.run(`order:${n}`, () => undefined));
    await traffic.offer(100, 500);
    fixture.servers[2]!.argumentMs = 3;
    const { errors } = await traffic.offer(100, 6_000);
    expect(await errors).toEqual([]);
    expect(fixture.warnings[0]).toMatch(/Node 3 of 3: .*Replies take more than 2000 ms/);
    fixture.servers[2]!.argumentMs = 0;
    await fixture.sleep(60_000);
    await fixture.expectNothingLeft();
  });
});

describe('Redlock with one lagging server', () => {
  const fixture = VirtualFixture.use('redlock');

  test('reports no refusal, since every command is sent', async () => {
    const locks = fixture.client();
    const traffic = new Traffic((n) => locks.run(`order:${n}`, () => undefined));
    await traffic.offer(100, 500);
    fixture.servers[2]!.argumentMs = 0.25;
    const { errors } = await traffic.offer(400, 6_000);
    expect(await errors).toEqual([]);
    expect(fixture.warnings.filter((line) => line.includes('REDIS_REFUSING'))).toEqual([]);
  });
});

describe('An idle Redis whose round trip exceeds commandTimeout', () => {
  const fixture = VirtualFixture.use();

  test('serves every call', async () => {
    const locks = fixture.client();
    const traffic = new Traffic((n) => locks.run(`order:${n}`, () => undefined));
    await traffic.offer(40, 500);
    fixture.latency = 1_200;
    const { errors } = await traffic.offer(40, 12_000);
    fixture.latency = 0;
    expect(await errors).toEqual([]);
  });
});
