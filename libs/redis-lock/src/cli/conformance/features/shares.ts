import assert from 'node:assert/strict';
import { ANY_TIME, LEASE, SHORT, UNSEEN, type Answer, type Bench } from '../bench.js';
import type { Feature } from '../feature.js';

/** What a reader takes, and a writer. */
const [READER, WRITER] = [
  [1, 1_000_000_000],
  [1_000_000_000, 1_000_000_000],
] as const;

type Share = readonly [permits: number, limit: number];

/** Asks for permits. If there are too few, the member queues. Returns the whole answer. */
async function ask(bench: Bench, member: string, share: Share, leaseMs = LEASE): Promise<Answer> {
  return (await bench.run('share-acquire', member, leaseMs, ANY_TIME, ...share, ...UNSEEN)) as Answer;
}

async function take(bench: Bench, member: string, share: Share, leaseMs = LEASE): Promise<string> {
  const [status, token] = await ask(bench, member, share, leaseMs);
  assert.equal(status, 'acquired', 'free permits are refused');
  return String(token);
}

async function refuse(bench: Bench, member: string, share: Share, otherwise: string): Promise<void> {
  const [status, , , , highest] = await ask(bench, member, share);
  assert.equal(status, 'held', otherwise);
  assert.match(String(highest), /^\d{16}$/, "the reply doesn't have the highest number");
}

/** What is left of each holder's lease, in ms. */
async function holders(bench: Bench): Promise<ReadonlyMap<string, number>> {
  const [, ...all] = (await bench.run('share-holders')) as [number, ...[string, string, number, number][]];
  return new Map(all.map(([member, , , left]) => [member, left]));
}

export const semaphores: Feature = {
  name: 'semaphores',
  without: 'locks.semaphore() fails',
  rules: {
    'there are as many permits as the limit says': async (bench) => {
      const [first, second, third] = [bench.member(), bench.member('b'), bench.member('c')];
      const token = await take(bench, first, [1, 2]);
      await take(bench, second, [1, 2]);
      await refuse(bench, third, [1, 2], 'one permit too many is granted');
      assert.equal(await bench.run('share-release', first, token, 1, 0), 'released', 'a holder has lost its permit');
      assert.equal((await ask(bench, third, [1, 2]))[0], 'acquired', 'a released permit is gone');
    },

    'each permit has its own lease': async (bench) => {
      const [short, long] = [bench.member(), bench.member('b')];
      await take(bench, short, [1, 2], SHORT);
      const owner = `${long}/${await take(bench, long, [1, 2], SHORT)}`;
      assert.equal(await bench.run('share-renew', owner, 1, LEASE), LEASE, 'a permit cannot be renewed');
      const isOver = async (): Promise<boolean> => !(await holders(bench)).has(short);
      await bench.until(isOver, 'a permit that nobody renews is never free again', SHORT);
      assert.ok(Number((await holders(bench)).get(long)) > SHORT, 'a permit expires early');
    },

    'nobody overtakes a request for many permits': async (bench) => {
      const [small, large] = [bench.member(), bench.member('b')];
      const token = await take(bench, small, [1, 3]);
      await refuse(bench, large, [3, 3], 'too many permits are granted');
      await refuse(bench, bench.member('c'), [1, 3], 'a small request is first');
      await bench.run('share-release', small, token, 1, 0);
      assert.equal((await ask(bench, large, [3, 3]))[0], 'acquired', 'it waits forever');
    },
  },
};

export const readWrite: Feature = {
  name: 'read/write locks',
  without: 'locks.readWrite() fails',
  rules: {
    'readers share the lock, and a writer is exclusive': async (bench) => {
      const tokens = new Map<string, string>();
      for (const reader of [bench.member(), bench.member('b')]) tokens.set(reader, await take(bench, reader, READER));
      const writer = bench.member('c');
      await refuse(bench, writer, WRITER, 'a writer writes while others read');
      await refuse(bench, bench.member('d'), READER, 'new readers keep a writer waiting');
      for (const [reader, token] of tokens) await bench.run('share-release', reader, token, 1, 0);
      assert.equal((await ask(bench, writer, WRITER))[0], 'acquired', 'the writer waits forever');
    },

    'a writer can downgrade to a reader': async (bench) => {
      const writer = bench.member();
      const token = await take(bench, writer, WRITER);
      assert.equal(await bench.run('share-reduce', `${writer}/${token}`, WRITER[0]), 1, 'it has lost its lock');
      await take(bench, bench.member('b'), READER);
      assert.equal((await holders(bench)).size, 2, 'it is not a reader');
    },
  },
};
