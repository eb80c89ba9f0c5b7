import { ALLOWED, lapsedWaiters, PAIRED, UNORDERED, type Fields, type Situation } from './allowed-differences.js';
import type { PairedNumbers } from './paired-numbers.js';

/** Throws at the first field in which the reports differ without permission. Pairs the numbers that are new. */
export function compareReports(situation: Situation, numbers: PairedNumbers): void {
  function compare(redis: Fields, memory: Fields, path: string): void {
    for (const name in { ...redis, ...memory }) {
      if (ALLOWED[name]?.(redis, memory, situation)) continue;
      const [one, other] = [redis[name], memory[name]];
      const arePaired = PAIRED.has(name) && typeof one === 'number' && typeof other === 'number';
      if (isObject(one) && isObject(other)) compare(inOrder(name, one), inOrder(name, other), `${path}.${name}`);
      else if (arePaired ? !numbers.pair(one, other) : one !== other) {
        const [ofRedis, ofMemory] = [redis, memory].map((each) => JSON.stringify(each));
        throw new Error(`The stores differ in ${path}.${name}\n  Redis:  ${ofRedis}\n  memory: ${ofMemory}`);
      }
    }
  }

  const { redis, memory } = situation.reports;
  const lapsed = lapsedWaiters(situation);
  const waiters = redis.lock.waiters.filter((waiter) => !lapsed.includes(waiter));
  compare({ ...redis, lock: { ...redis.lock, waiters } }, { ...memory }, 'report');
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

function inOrder(name: string, value: Fields): Fields {
  if (!UNORDERED.has(name)) return value;
  const labelOf = ({ member, holder, by }: Fields) => [member, holder, by].join();
  const list = Object.values(value) as Fields[];
  return list.toSorted((one, other) => (labelOf(one) < labelOf(other) ? -1 : 1)) as object as Fields;
}
