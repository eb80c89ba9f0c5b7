import { expect, test } from '@jest/globals';
import type { ChildProcess } from '../../support/processes/child-process.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

const CANDIDATE = new URL('./candidate.mjs', import.meta.url);
const TTL_MS = 2_000;

/** The clock by which the candidates timestamp their events. */
const clock = (): number => Number(process.hrtime.bigint()) / 1e6;

describeWithRedisServer('Leader election among processes', () => {
  const fixture = LockFixture.use();

  function start(url = fixture.server.url, ttl = TTL_MS): ChildProcess {
    return fixture.process(CANDIDATE, { url, prefix: fixture.prefix, ttl });
  }

  /** A leader, and a candidate that waits in the queue and is subscribed. */
  async function leaderAndCandidate(
    url?: string,
    ttl?: number,
  ): Promise<[leader: ChildProcess, candidate: ChildProcess]> {
    const leader = start(url, ttl);
    await leader.waitForEvent('elected');
    const candidate = start();
    await candidate.waitForEvent('stands');
    await waitFor(async () => {
      const [member = ''] = await fixture.redis.zrange(`${fixture.redisKey('scheduler')}:queue`, 0, 0);
      const [, count] = await fixture.redis.pubsub('NUMSUB', `${fixture.prefix}:inbox:${member.split('#')[0]}`);
      return Number(count) === 1;
    });
    return [leader, candidate];
  }

  const timeOf = async (process: ChildProcess, event: string): Promise<number> =>
    Number((await process.waitForEvent(event))['at']);

  test('notifies a leader on SIGTERM, releases its lock, and elects the next candidate at once', async () => {
    const [leader, candidate] = await leaderAndCandidate(fixture.server.url, 60_000);
    const ended = clock();
    leader.kill('SIGTERM');
    const elected = await timeOf(candidate, 'elected');
    expect(await leader.waitForEvent('revoked')).toMatchObject({ reason: 'shutdown', isLeader: false });
    expect(await timeOf(leader, 'revoked')).toBeLessThan(elected);
    // Far sooner than its lease would have ended.
    expect(elected - ended).toBeLessThan(10_000);
    expect(await leader.exit()).toEqual({ code: 0, signal: null });
    candidate.kill('SIGTERM');
    expect(await candidate.exit()).toEqual({ code: 0, signal: null });
    await fixture.expectNothingLeft();
  });

  test('elects another candidate with a higher token once the lease of a killed leader has expired', async () => {
    const [leader, candidate] = await leaderAndCandidate();
    const { fencingToken: before } = await leader.waitForEvent('elected');
    const killed = clock();
    const left = await fixture.lease('scheduler');
    leader.kill('SIGKILL');
    const { fencingToken } = await candidate.waitForEvent('elected');
    expect((await timeOf(candidate, 'elected')) - killed).toBeGreaterThan(left - 100);
    expect((await timeOf(candidate, 'elected')) - killed).toBeLessThan(10 * TTL_MS);
    expect(Number(fencingToken)).toBeGreaterThan(Number(before));
  });

  test('notifies a leader that is cut off from Redis before it elects another process', async () => {
    const proxy = await fixture.proxy();
    const [leader, candidate] = await leaderAndCandidate(proxy.url);
    proxy.hold('commands', 'answers', 'messages');
    const elected = await timeOf(candidate, 'elected');
    const revoked = await leader.waitForEvent('revoked');
    expect(revoked).toMatchObject({ reason: 'expired', isLeader: false });
    // The margin is only 22 ms, and a process that gets no CPU can't be notified. It must not have run in the meantime.
    expect(revoked['awakeAt']).toBeLessThan(elected);
  });

  test('notifies a suspended leader when it resumes', async () => {
    const [leader, candidate] = await leaderAndCandidate();
    leader.kill('SIGSTOP');
    await candidate.waitForEvent('elected');
    leader.kill('SIGCONT');
    expect(await leader.waitForEvent('revoked')).toMatchObject({ reason: 'expired', isLeader: false });
  });
});
