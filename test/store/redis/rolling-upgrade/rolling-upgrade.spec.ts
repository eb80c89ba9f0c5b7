import { expect, test } from '@jest/globals';
import { MINUTE } from '../store-fixture.js';
import { UpgradeFixture } from './upgrade-fixture.js';
import { openInboxes, queueOf, untilQueued } from '../../../support/queue.js';
import { describeWithRedisServer } from '../../../support/redis.js';
import { waitFor } from '../../../support/wait-for.js';

describeWithRedisServer('Version 0.1 and this version side by side', () => {
  const fixture = UpgradeFixture.use();

  const tokenOf = (owner = ''): number => Number(owner.split('/')[1]);

  test('the old release script grants the lock to a new waiter', async () => {
    const [frozen, client] = [await fixture.old(), fixture.client()];
    await openInboxes(fixture, client);
    const member = frozen.nextMember();
    const [status, token] = await frozen.acquire('order', member, MINUTE);
    expect(status).toBe('acquired');
    expect(await client.isLocked('order')).toBe(true);
    await expect(client.acquire('order', { wait: 0 })).rejects.toMatchObject({
      code: 'LOCK_BUSY',
      holder: { holder: member },
    });
    const acquiring = client.acquire('order', { wait: '1m' });
    const [waiting] = await untilQueued(fixture, 'order', 1);
    expect(await frozen.release('order', member, String(token))).toEqual(['released']);
    const [granted] = await fixture.holds('order');
    expect(granted).toMatch(new RegExp(`^${waiting}/\\d{16}$`));
    const lock = await acquiring;
    expect(lock.fencingToken).toBe(tokenOf(granted));
    expect(lock.fencingToken).toBeGreaterThan(Number(token));
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test("a new holder's release notifies an old waiter in the format of 0.1, with a valid grant", async () => {
    const [frozen, client] = [await fixture.old(), fixture.client()];
    const lock = await client.acquire('order', { ttl: '1m' });
    const member = frozen.nextMember();
    const answer = await frozen.acquire('order', member, MINUTE, '0');
    // The holder's field, its lease, how many wait; the place, not given anew, and that the inbox is open.
    const [field] = await fixture.holds('order');
    expect(answer).toEqual(['held', field, expect.any(Number), 1, expect.stringMatching(/^\d{16}$/), 0, 1]);
    expect(tokenOf(field)).toBe(lock.fencingToken);
    expect(await lock.release()).toBe('released');
    await waitFor(() => frozen.messages.length > 0);
    const [holds] = await fixture.holds('order');
    expect(frozen.messages).toEqual([`${tokenOf(holds)} ${member} ${fixture.redisKey('order')}`]);
    expect(holds).toBe(`${member}/${tokenOf(holds)}`);
    expect(tokenOf(holds)).toBeGreaterThan(lock.fencingToken);
    expect(await frozen.renew('order', String(holds), MINUTE)).toBe(MINUTE);
    expect(await fixture.fields('order')).toEqual([holds]);
    await expect(client.acquire('order', { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    expect(await frozen.release('order', member, String(tokenOf(holds)))).toEqual(['released']);
    await fixture.expectNothingLeft();
  });

  test("an old process's unconfirmed grant expires for the new version after 3 s", async () => {
    const [frozen, holder, next] = [await fixture.old(), fixture.client(), fixture.client()];
    const lock = await holder.acquire('order', { ttl: '1m' });
    const silent = frozen.nextMember();
    for (const member of [silent, frozen.nextMember()]) await frozen.acquire('order', member, MINUTE, '0');
    const acquiring = next.acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 3);
    await lock.release();
    const granted = tokenOf((await fixture.holds('order'))[0]);
    const got = await acquiring;
    // Tokens are the time in µs: 3 s, and at most two polls; that process's second member got no grant.
    expect(got.fencingToken - granted).toBeGreaterThanOrEqual(2_990_000);
    expect(got.fencingToken - granted).toBeLessThan(6_000_000);
    expect(frozen.messages).toHaveLength(1);
    expect(await frozen.renew('order', `${silent}/${granted}`, MINUTE)).toBe(-1);
    expect(await frozen.release('order', silent, String(granted))).toEqual(['lost']);
    expect(await got.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test("a new process's unconfirmed grant expires for the old version after 3 s", async () => {
    const [frozen, silent] = [await fixture.old(), fixture.open()];
    const inbox = silent.grants('new-1-a', { granted: () => {}, opened: () => {}, refused: () => {} });
    inbox.open();
    const channel = `${fixture.prefix}:inbox:new-1-a`;
    await waitFor(async () => (await fixture.redis.pubsub('NUMSUB', channel))[1] === 1);
    const first = frozen.nextMember();
    const [, token] = await frozen.acquire('order', first, MINUTE);
    const queued = { key: 'order', member: 'new-1-a#1', leaseMs: MINUTE, withinMs: 10_000, queue: {} };
    expect(await silent.acquire(queued)).toMatchObject({ status: 'held', place: { listening: true } });
    const member = frozen.nextMember();
    const waiting = frozen.wait('order', member, MINUTE);
    await untilQueued(fixture, 'order', 2);
    await frozen.release('order', first, String(token));
    const granted = tokenOf((await fixture.holds('order'))[0]);
    const got = await waiting;
    expect(Number(got) - granted).toBeGreaterThanOrEqual(2_990_000);
    const [late] = silent.renew([{ key: 'order', member: 'new-1-a#1', token: granted, leaseMs: MINUTE }]);
    expect(await late).toEqual({ status: 'gone' });
    expect(await frozen.release('order', member, got)).toEqual(['released']);
    await fixture.expectNothingLeft();
  });

  test('each renews and releases only its own holds', async () => {
    const [frozen, ours] = [await fixture.old(), fixture.open()];
    const member = frozen.nextMember();
    const [, theirs] = await frozen.acquire('theirs', member, MINUTE);
    const own = await ours.acquire({ key: 'own', member: 'new-1-a#1', leaseMs: MINUTE, withinMs: 10_000 });
    const token = own.status === 'acquired' ? own.token : 0;
    const before = [await fixture.fields('theirs'), await fixture.fields('own')];

    expect(await frozen.renew('own', `${member}/${token}`, 2 * MINUTE)).toBe(-1);
    expect(await frozen.release('own', member, String(token))).toEqual(['lost']);
    expect(await frozen.release('own', member, '')).toEqual(['lost']);
    const foreign = { key: 'theirs', member: 'new-1-a#1', token: Number(theirs) };
    expect(await ours.renew([{ ...foreign, leaseMs: 2 * MINUTE }])[0]).toEqual({ status: 'gone' });
    expect(await ours.release({ ...foreign, minHoldMs: 0 })).toEqual({ status: 'lost' });
    expect(await ours.release({ key: 'theirs', member: 'new-1-a#1', minHoldMs: 0 })).toEqual({ status: 'lost' });
    expect([await fixture.fields('theirs'), await fixture.fields('own')]).toEqual(before);

    expect(await frozen.renew('theirs', `${member}/${String(theirs)}`, 2 * MINUTE)).toBe(2 * MINUTE);
    expect(await ours.renew([{ key: 'own', member: 'new-1-a#1', token, leaseMs: 2 * MINUTE }])[0]).toEqual({
      status: 'renewed',
      remainingMs: 2 * MINUTE,
    });
    expect(await frozen.inspect('own')).toEqual(['held', `new-1-a#1/${token}`, expect.any(Number), 0]);
    expect(await ours.inspect('theirs')).toMatchObject({ status: 'held', holder: member, token: Number(theirs) });
  });

  // Tokens are the server's time in µs; its clock for expiry may be some ms behind that.
  test('the other version gets the lock when a lease expires', async () => {
    const [frozen, client] = [await fixture.old(), fixture.client()];
    const [, first] = await frozen.acquire('order', frozen.nextMember(), 300);
    const lock = await client.acquire('order', { ttl: 300, renew: false, wait: '1m' });
    expect(lock.fencingToken - Number(first)).toBeGreaterThanOrEqual(250_000);
    const member = frozen.nextMember();
    const token = await frozen.wait('order', member, MINUTE);
    expect(Number(token) - lock.fencingToken).toBeGreaterThanOrEqual(250_000);
    expect(await lock.release()).toBe('lost');
    expect(await frozen.release('order', member, token)).toEqual(['released']);
    await fixture.expectNothingLeft();
  });

  test('minHold of one version ends before the other version gets the lock', async () => {
    const [frozen, client] = [await fixture.old(), fixture.client()];
    const lock = await client.acquire('order', { ttl: '1m', minHold: 500 });
    expect(await lock.release()).toBe('kept');
    expect(await frozen.inspect('order')).toEqual(['held', '@rest', expect.any(Number), 0]);
    const member = frozen.nextMember();
    const token = await frozen.wait('order', member, MINUTE);
    expect(Number(token) - lock.fencingToken).toBeGreaterThanOrEqual(450_000);
    expect(await frozen.release('order', member, token, 1_000)).toEqual(['kept']);
    await expect(client.acquire('order', { wait: 0 })).rejects.toMatchObject({ holder: { holder: 'minHold' } });
    const next = await client.acquire('order', { wait: '1m' });
    expect(next.fencingToken - Number(token)).toBeGreaterThanOrEqual(950_000);
    expect(await next.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('a waiter that leaves the queue is skipped by the other version', async () => {
    const [frozen, holder, client] = [await fixture.old(), fixture.client(), fixture.client()];
    await openInboxes(fixture, client);
    const first = await holder.acquire('order', { ttl: '1m' });
    const leaving = new AbortController();
    const left = client.acquire('order', { wait: '1m', signal: leaving.signal }).catch((error: unknown) => error);
    await untilQueued(fixture, 'order', 1);
    const [gone, waiting] = [frozen.nextMember(), frozen.nextMember()];
    for (const member of [gone, waiting]) await frozen.acquire('order', member, MINUTE, '0');
    leaving.abort();
    expect(await left).toMatchObject({ code: 'LOCK_ABORTED' });
    await untilQueued(fixture, 'order', 2);
    expect(await frozen.release('order', gone, '')).toEqual(['lost']);
    expect(await queueOf(fixture, 'order')).toEqual([waiting]);
    await first.release();
    await waitFor(() => frozen.grantTo(waiting));
    expect(frozen.messages).toHaveLength(1);
    expect(await frozen.release('order', waiting, '')).toEqual(['released']);
    await fixture.expectNothingLeft();
  });

  test('many callers of both versions are all served one at a time, with growing tokens', async () => {
    const clients = [fixture.client(), fixture.client()];
    const olds = [await fixture.old(), await fixture.old()];
    const tokens: number[] = [];
    let inside = 0;
    let overlaps = 0;
    const work = async (token: number): Promise<void> => {
      if (++inside > 1) overlaps++;
      tokens.push(token);
      await new Promise((resolve) => setTimeout(resolve, 2));
      inside--;
    };
    const ofNew = clients.flatMap((client) =>
      Array.from({ length: 40 }, async () =>
        client.run('order', async ({ fencingToken }) => work(fencingToken), { wait: '1m' }),
      ),
    );
    const ofOld = olds.flatMap((frozen) =>
      Array.from({ length: 40 }, async () => {
        const member = frozen.nextMember();
        const token = await frozen.wait('order', member, MINUTE);
        await work(Number(token));
        expect(await frozen.release('order', member, token)).toEqual(['released']);
      }),
    );
    await Promise.all([...ofNew, ...ofOld]);
    expect([tokens.length, overlaps]).toEqual([160, 0]);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    await fixture.expectNothingLeft();
  });
});
