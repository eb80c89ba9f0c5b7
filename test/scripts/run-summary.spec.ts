import { describe, expect, test } from '@jest/globals';
import type { AggregatedResult } from '@jest/test-result';
import { root } from '../../testkit/run.mjs';
import { slowestOf, summaryOf } from '../../scripts/test/summary.ts';

describe('The summary of a test run', () => {
  const good = { success: true, numPassedTests: 7, numFailedTests: 0, numRuntimeErrorTestSuites: 0, testResults: [] };
  const named = (fullName: string, status: string): object => ({ fullName, status });

  test('counts the tests, names the failed ones, and takes the reason for a skip from the title or its group', () => {
    const tests = [
      named('a lock', 'passed'),
      named('MariaDB (did not run: no mariadbd) keeps a token', 'pending'),
      named('Valkey (did not run: no valkey-server) takes a lock', 'pending'),
      named('takes a lock of Valkey (did not run: no valkey-server)', 'pending'),
      named('something else', 'todo'),
      named('a lock is lost', 'failed'),
    ];
    const testResults = [{ testResults: tests }] as unknown as AggregatedResult['testResults'];
    const { counts, text } = summaryOf({ ...good, success: false, numFailedTests: 1, testResults });
    expect(counts).toEqual({ passed: 7, failed: 1, skipped: 4 });
    expect(text.split('\n')).toEqual([
      'FAILED a lock is lost',
      '    2 did not run: no valkey-server',
      '    1 did not run: no mariadbd',
      '    1 did not run: not asked for',
      '7 passed, 1 failed, 4 skipped',
    ]);
  });

  test('with noSkips, fails tests marked "did not run", but not those marked "does not apply"', () => {
    const summary = (...tests: object[]): string[] => {
      const testResults = [{ testResults: tests }] as unknown as AggregatedResult['testResults'];
      return summaryOf({ ...good, testResults }, { noSkips: true }).text.split('\n');
    };
    const byDesign = named('Redlock queues (does not apply: this store has no queue)', 'pending');
    const noServer = named('Redlock (did not run: no redis-server=8) takes a lock', 'pending');
    expect(summary(byDesign)).toEqual([
      '    1 does not apply: this store has no queue',
      '7 passed, 0 failed, 1 skipped',
    ]);
    expect(summary(noServer, named('is skipped without a reason', 'pending'), byDesign)).toEqual([
      '    1 FAILED, did not run: no redis-server=8',
      '    1 FAILED, did not run: not asked for',
      '    1 does not apply: this store has no queue',
      '7 passed, 2 failed, 1 skipped',
    ]);
  });

  test.each([
    ['the filter leaves out', 'Kysely commits'],
    ['lacks its ORM', 'Knex (did not run: no ORMs) commits'],
  ])('fails a run with only a test that %s', (_, title) => {
    const testResults = [{ testResults: [named(title, 'pending')] }] as unknown as AggregatedResult['testResults'];
    const { counts, text } = summaryOf({ ...good, numPassedTests: 0, testResults });
    expect(counts).toEqual({ passed: 0, failed: 1, skipped: 1 });
    expect(text).toMatch(/\nFAILED, because no test ran\. .*\n0 passed, 1 failed, 1 skipped$/);
  });

  test('passes a run for which Jest needs no spec, as with --onlyChanged', () => {
    expect(summaryOf({ ...good, numPassedTests: 0 }).text).toBe('0 passed, 0 failed');
  });

  test('names a spec that could not be loaded as failed', () => {
    const spec = { testFilePath: 'lost.spec.ts', testExecError: new Error('no such module'), testResults: [] };
    const testResults = [spec] as unknown as AggregatedResult['testResults'];
    const bad = { ...good, success: false, numFailedTests: 1, numRuntimeErrorTestSuites: 1, testResults };
    expect(summaryOf(bad).text).toBe('FAILED lost.spec.ts\n7 passed, 2 failed');
  });

  test('lists the slowest specs first', () => {
    const specs = [2_000, 61_400, 900].map((runtime) => ({
      perfStats: { runtime },
      testFilePath: `${root}/test/${runtime}.spec.ts`,
      displayName: { name: 'serial' },
    })) as AggregatedResult['testResults'];
    expect(slowestOf(specs, 2).split('\n')).toEqual([
      'The slowest specs:',
      '   61 s  test/61400.spec.ts (serial)',
      '    2 s  test/2000.spec.ts (serial)',
    ]);
  });

  test('fails a run that ended abnormally, even if its tests passed', () => {
    expect(summaryOf(good).text).toBe('7 passed, 0 failed');
    expect(summaryOf({ ...good, success: false }).text).toBe('7 passed, 1 failed');
  });
});
