import { expect, jest, test } from '@jest/globals';
import { CronTime } from 'cron';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { changeSchedules, COOLDOWN_WAS_CUT } from '../../support/workloads/change-schedules.js';
import { RedlockServers } from './servers.js';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

describeWithRedisServer('Scheduled tasks on Redlock', () => {
  const servers = RedlockServers.use(3);

  test.each(['a tick', 'an interval'])('run %s once although the vote was split', async (kind) => {
    const locks = await servers.connectedClient();
    const { store } = coreOf(locks).deps;
    const acquire = store.acquire.bind(store);
    // Two rivals each reach one server first. Like this client, they find no majority and withdraw.
    jest.spyOn(store, 'acquire').mockImplementationOnce(async (command) => {
      const [name, theirs] = [servers.redisKey(command.key), servers.redis.slice(1)];
      for (const [index, redis] of theirs.entries()) {
        await redis.hset(name, `rival${index}#1/${Date.now() * 1_000}`, Date.now() + 60_000);
        await redis.pexpire(name, 60_000);
      }
      const reply = await acquire(command);
      expect(reply.status).toBe('held');
      for (const redis of theirs) await redis.del(name);
      return reply;
    });
    const job = kind === 'a tick' ? { cronTime: new CronTime(new Date()) } : undefined;
    const guarded = locks.guard('report', () => 'ran', job ? {} : { every: '1h' });
    expect([await guarded.call(job), await guarded.call(job)]).toEqual(['ran', undefined]);
  });

  test('shorten the cooldown of an earlier schedule', async () => {
    expect(await changeSchedules(async () => servers.connectedClient())).toEqual(COOLDOWN_WAS_CUT);
  });

  test('reject catchUp, which needs stored records', () => {
    expect(() => servers.client().guard('report', () => 'ran', { catchUp: '1h' })).toThrow('need a store');
  });
});
