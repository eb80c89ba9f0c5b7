import { CronTime } from 'cron';
import type { Duration, LockClient } from 'nestjs-redis-lock';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

/** What {@link changeSchedules} returns on a store that shortens a cooldown, and never extends one. */
export const COOLDOWN_WAS_CUT = { intervals: ['ran', undefined, undefined], tenthsOfAnHour: 9, cron: 'ran' };

/** Changes a task from a daily interval to an hourly one, back again, and to a cron job, each on a new client. */
export async function changeSchedules(newClient: () => LockClient | Promise<LockClient>): Promise<object> {
  const call = async (every?: Duration): Promise<unknown> => {
    const job = every ? undefined : { cronTime: new CronTime(new Date()) };
    return (await newClient()).guard('changing', () => 'ran', every ? { every } : {}).call(job);
  };
  const intervals = [await call('24h'), await call('1h'), await call('24h')];
  const state = await coreOf(await newClient()).deps.store.inspect('scheduler:changing');
  const tenthsOfAnHour = state.status === 'held' && Math.ceil(state.remainingMs / 360_000);
  return { intervals, tenthsOfAnHour, cron: await call() };
}
