// The table of workloads. A workload is a load, which says who calls and when, in a setting.
import { jest } from '@jest/globals';
import type { LockClient, RunOptions } from 'nestjs-redis-lock/core';
import type { VirtualFixture } from '../../../support/virtual/virtual-fixture.js';

/** A key serves one call in this time, however many wait. So the regular polls cost a call the same at any size. */
export const TURN_MS = 400;

export type Call = RunOptions & { isList?: boolean; isIdempotent?: boolean };

/** The `n`th call for a key that has `size` waiters. */
export const LOCKS = {
  plain: () => ({}),
  fair: () => ({ fair: true }),
  'partly fair': (n) => ({ fair: n % 4 !== 3 }),
  'three permits': () => ({ permits: 3 }),
  'many permits': (_, size) => ({ permits: size }),
  'many permits, partly fair': (n, size) => ({ permits: size, fair: n % 2 === 1 }),
  take: (n) => ({ permits: 4, take: 1 + (n % 3) }),
  'read/write': (n) => ({ mode: n % 4 === 0 ? 'write' : 'read' }),
  'two keys': () => ({ isList: true }),
  coalesced: () => ({ coalesce: 'next' }),
  idempotent: () => ({ isIdempotent: true }),
} satisfies Record<string, (n: number, size: number) => Call>;

/** The time between the `n`th call and the next one, in ms. */
export const ARRIVALS = {
  'a burst': () => 0,
  'steady calls, then a burst': (n, size) => (n < size ? 0.98 * TURN_MS : 0),
  'callers that time out': () => TURN_MS / 3,
} satisfies Record<string, (n: number, size: number) => number>;

interface Fault {
  inject(fixture: VirtualFixture, clients: LockClient[]): void;
  /** How often a process may subscribe again because of it. */
  subscriptions: number;
}

/** What happens while the queue is long. */
export const FAULTS = {
  'no fault': { inject: () => undefined, subscriptions: 0 },
  'a reconnect': {
    inject: (fixture, clients) => clients.forEach((each) => fixture.disconnect(each)),
    subscriptions: 2,
  },
  'two lost messages': {
    inject: ({ servers }) =>
      servers.forEach((each) => jest.spyOn(each, 'publish').mockReturnValueOnce(1).mockReturnValueOnce(1)),
    subscriptions: 1,
  },
  'a loss of data': { inject: ({ servers }) => servers.forEach(({ data }) => data.entries.clear()), subscriptions: 0 },
} satisfies Record<string, Fault>;

export interface Workload {
  lock: keyof typeof LOCKS;
  arrival: keyof typeof ARRIVALS;
  /** Whether the work takes only a part of its turn, and a cooldown the rest. */
  minHold: boolean;
  fault: keyof typeof FAULTS;
  processes: number;
  /** Whether more waiters mean more keys with a short queue, rather than a longer queue for one key. */
  manyKeys: boolean;
  /** Whether as many callers again wait for another key all the time. */
  bystanders: boolean;
}

const BOTH = [false, true];

/** The lock types of each store. */
const LOCKS_ON = { redis: keysOf(LOCKS), redlock: ['plain', 'two keys', 'coalesced'] } as const;

const SETTINGS = combinations({ bystanders: BOTH, fault: keysOf(FAULTS), processes: [1, 3], manyKeys: BOTH });

/** Each load of a store in `count` of the settings. The next seed moves each load on to the next setting. */
export function workloadsOn(backend: keyof typeof LOCKS_ON, count: number, seed: number): Workload[] {
  const loads = combinations({ lock: LOCKS_ON[backend], minHold: BOTH, arrival: keysOf(ARRIVALS) });
  // This step has no divisor in common with the number of settings, and spreads a few of them over all columns.
  const settingAt = (first: number, n: number) => SETTINGS.at((first + 13 * n) % SETTINGS.length)!;
  return loads.flatMap((load, index) =>
    Array.from({ length: count }, (_, n) => ({ ...load, ...settingAt(seed + index, n) })),
  );
}

function keysOf<Table extends object>(table: Table): (keyof Table)[] {
  return Object.keys(table) as (keyof Table)[];
}

/** Every row that has one of the values of each column. */
function combinations<Row>(columns: { [Name in keyof Row]: readonly Row[Name][] }): Row[] {
  let rows: object[] = [{}];
  for (const [name, values] of Object.entries<readonly unknown[]>(columns))
    rows = rows.flatMap((row) => values.map((value) => ({ ...row, [name]: value })));
  return rows as Row[];
}
