import { describe, expect, test } from '@jest/globals';
import type { RenewReply } from '../../lock-store.js';
import { ReplicaPool } from './replica-pool.js';

describe('Locks that wait for replicas together', () => {
  /** Each lock is `<key>@<the server that has written it>`, or only a key. The pool's connection leads to `master`. */
  async function replicate(locks: readonly string[], gone?: string): Promise<{ sent: string[]; replies: string[] }> {
    const sent: string[] = [];
    const connection = {
      isReady: true,
      failure: undefined,
      generation: 0,
      resent: 0,
      runId: 'master',
      untilReady: async () => undefined,
      countReplicas: async () => undefined,
      waitForReplicas: async () => Math.sign(sent.push('WAIT')),
      sendTogether: <Result>(send: () => Result): Result => send(),
      retire: async () => undefined,
      close: async () => undefined,
    };
    const pool = new ReplicaPool(() => connection, 1_000, { warn: () => undefined });
    const outcomes = locks.map(async (lock) => {
      const [key = '', writtenOn] = lock.split('@');
      const renew = async (): Promise<RenewReply> => {
        sent.push(key);
        return key === gone ? { status: 'gone' } : { status: 'renewed', remainingMs: 500 };
      };
      return pool.replicate({ key, leaseMs: 500, writtenOn, renew }, { ack: 1, timeoutMs: 100 });
    });
    const replies = (await Promise.all(outcomes)).map(({ reply, acknowledged }) => `${reply.status} ${acknowledged}`);
    return { sent, replies };
  }

  test.each([
    ['the last of those that the server has just written', ['a@master', 'b@master', 'c@master'], ['c', 'WAIT']],
    ['each whose lease needs it', ['a', 'b@master', 'c@master'], ['a', 'c', 'WAIT']],
    ['each that another server has written', ['a@old', 'b@old', 'c@master'], ['a', 'b', 'c', 'WAIT']],
  ])('renew %s', async (_, locks, sent) => {
    expect(await replicate(locks)).toEqual({ sent, replies: ['renewed 1', 'renewed 1', 'renewed 1'] });
  });

  test('are all renewed if the last is gone, since it has then written nothing', async () => {
    expect(await replicate(['a@master', 'b@master', 'c@master'], 'c')).toEqual({
      sent: ['c', 'WAIT', 'a', 'b', 'WAIT'],
      replies: ['renewed 1', 'renewed 1', 'gone 0'],
    });
  });
});
