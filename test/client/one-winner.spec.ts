import { describe, expect, test } from '@jest/globals';
import { LockBusyError, type LockClient, type LockOptions } from 'nestjs-redis-lock/core';
import { connected } from '../support/time/connected.js';
import { VirtualFixture } from '../support/virtual/virtual-fixture.js';

const ROUNDS = 40;

/** One caller's attempt, under names that belong to its round. */
type Attempt = (client: LockClient, name: string, caller: number, work: () => Promise<void>) => Promise<unknown>;

const lock =
  (optionsOf: (caller: number) => LockOptions = () => ({})): Attempt =>
  async (client, name, caller, work) =>
    client.run(name, work, { wait: 0, ...optionsOf(caller) });

/** Each letter is a key. */
const list =
  (lists: string[], options: LockOptions = {}): Attempt =>
  async (client, name, caller, work) => {
    const keys = (lists[caller % lists.length] ?? '').split('').map((letter) => `${name}:${letter}`);
    return client.run(keys, work, { wait: 0, ...options });
  };

const task: Attempt = async (client, name, _, work) => {
  client.guard(name, work);
  return client.runTask(name);
};

/** The last column is how many run, given the number of callers and those that did run. The default is one. */
const TYPES: [string, Attempt, ((callers: number, ran: number[]) => number)?][] = [
  ['a plain lock', lock()],
  ['a fair lock', lock(() => ({ fair: true }))],
  ['two permits', lock(() => ({ permits: 2 })), () => 2],
  ['2, 2 and 1 of three permits', lock((n) => ({ permits: 3, take: n < 2 ? 2 : 1 })), (callers) => callers - 1],
  ['read locks', lock(() => ({ mode: 'read' })), (callers) => callers],
  ['write locks', lock(() => ({ mode: 'write' }))],
  [
    'a write lock and read locks',
    lock((n) => ({ mode: n ? 'read' : 'write' })),
    (callers, ran) => (ran.includes(0) ? 1 : callers - 1),
  ],
  ['an idempotent call', async (client, name, _, work) => client.idempotent(name, work, { wait: 0 })],
  ['a run of a task', task],
  ['the same list', list(['abc'])],
  ['lists in opposite order', list(['abc', 'cba'])],
  ['overlapping lists', list(['abcd', 'bcde', 'cdef'])],
  ['lists in a ring', list(['ab', 'bc', 'ca'])],
  ['lists that share their last keys', list(['abyz', 'cdyz', 'eyz'])],
  ['a fair list', list(['abc'], { fair: true })],
  ['a list with fixed leases', list(['abc'], { renew: false })],
  ['a list of write locks', list(['abc'], { mode: 'write' })],
];

describe.each(['redis', 'memory'] as const)('Callers that ask at once, with wait: 0, in the store %s', (backend) => {
  const fixture = VirtualFixture.use(backend);

  /** Returns the callers that ran. They keep their locks until all others have given up. */
  async function race(clients: LockClient[], name: string, attempt: Attempt): Promise<number[]> {
    const ran: number[] = [];
    const calls = clients.map(async (client, caller) => {
      await fixture.sleep(Math.random() * 0.2);
      await attempt(client, name, caller, async () => {
        ran.push(caller);
        await fixture.sleep(500);
      }).catch((error: unknown) => {
        if (!(error instanceof LockBusyError)) throw error;
      });
    });
    await Promise.all(calls);
    return ran;
  }

  test.each(TYPES.map(([name, attempt, count = () => 1]) => ({ name, attempt, count })))(
    'run in the right number for $name',
    async ({ attempt, count }) => {
      const clients = [fixture.client(), fixture.client(), fixture.client()];
      await Promise.all(clients.map(async (client) => connected(client)));
      for (let round = 0; round < ROUNDS; round++) {
        const callers = 2 + (round % 2);
        const ran = await race(clients.slice(0, callers), `round-${round}`, attempt);
        expect({ round, ran: ran.length }).toEqual({ round, ran: count(callers, ran) });
      }
    },
  );
});
