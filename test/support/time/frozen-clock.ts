import { time } from '../../../libs/redis-lock/src/shared/time.js';

/** Stops the library's clocks during some work, so that a slow machine doesn't use up the 50 ms for local hand-overs. */
export async function withFrozenClock<T>(work: () => Promise<T>): Promise<T> {
  const { now, wallNow } = time;
  const [monotonic, wall] = [now(), wallNow()];
  Object.assign(time, { now: () => monotonic, wallNow: () => wall });
  try {
    return await work();
  } finally {
    Object.assign(time, { now, wallNow });
  }
}
