import { describe, expect, jest, test } from '@jest/globals';
import { MemoryFixture, outcomeOf } from '../../../../test/support/fixtures/memory-fixture.js';
import type { LockProblem } from '../shared/health.js';

describe('Idempotent calls on a slow store', () => {
  const fixture = MemoryFixture.use();
  const reporting = (reason: LockProblem['reason']) => () => [{ reason, message: reason }];
  const throwing = () => {
    throw new Error('a bug in a custom store');
  };

  test.each([
    { how: 'fail for 10 s', lines: 1 },
    { how: 'fail before they get the lock', wait: 0, lines: 1 },
    { how: 'fail for 90 s', calls: 90, lines: 2 },
    { how: 'fail for 3 s', calls: 3, lines: 0 },
    { how: 'fail twice', calls: 2, gapMs: 10_000, lines: 0 },
    { how: 'fail minutes apart', gapMs: 120_000, lines: 0 },
    { how: 'succeed', readMs: 900, lines: 0 },
    { how: 'fail in a known outage', problems: reporting('unreachable'), lines: 0 },
    { how: 'fail without pub/sub', problems: reporting('polling'), lines: 1 },
    { how: "fail, as does the store's report", problems: throwing, lines: 1 },
  ])(
    'log $lines lines if they $how',
    async ({ calls = 10, gapMs = 1_000, readMs = 1_200, wait = 5_000, problems, lines }) => {
      const store = Object.assign(fixture.store, { problems });
      jest
        .spyOn(store.answers, 'read')
        .mockImplementation(async () => new Promise((done) => setTimeout(done, readMs, undefined)));
      const { client } = fixture.client({ store, wait });
      const outcomes = [];
      for (let n = 0; n < calls; n++) {
        outcomes.push(outcomeOf(client.idempotent(`pay:${n}`, () => 'paid')));
        await fixture.pass(gapMs);
      }
      await fixture.pass(10_000);
      expect(outcomes).toMatchObject(
        Array(calls).fill(readMs < 1_000 ? { value: 'paid' } : { error: { code: 'LOCK_UNAVAILABLE' } }),
      );
      expect(fixture.warnings).toEqual(
        Array(lines).fill(expect.stringMatching(/^\[COMMAND_REFUSED\] Several lock calls have failed.* within \d+ ms/)),
      );
    },
  );
});
