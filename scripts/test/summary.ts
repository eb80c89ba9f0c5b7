import { relative } from 'node:path';
import type { AggregatedResult, TestResult } from '@jest/test-result';
import { lineOf } from '../../testkit/counts.ts';
import { root } from '../../testkit/run.mjs';

const NOTHING_RAN =
  'FAILED, because no test ran. Check your filter. If a server or the ORMs are missing, `npm run test:long` installs ' +
  'them, and takes the same arguments.';

/**
 * Summarizes a Jest run. Returns the counts, and a text that lists the failed tests, the skip reasons and the counts.
 *
 * @param options `noSkips`: a skipped test counts as failed, unless its title says that it doesn't apply.
 * `maySkipAll`: the run passes even if every test was skipped.
 */
export function summaryOf(
  results: Pick<
    AggregatedResult,
    'success' | 'numPassedTests' | 'numFailedTests' | 'numRuntimeErrorTestSuites' | 'testResults'
  >,
  { noSkips = false, maySkipAll = false }: { noSkips?: boolean; maySkipAll?: boolean } = {},
) {
  const { success, numPassedTests, numFailedTests, numRuntimeErrorTestSuites, testResults } = results;
  // A spec that can't be loaded counts as a failure. So does a run that fails without a failed test.
  const failed = numFailedTests + numRuntimeErrorTestSuites || Number(!success);
  const counts = { passed: numPassedTests, failed, skipped: 0 };
  // A spec that fails as a whole, for example by leaking a handle, has no failed test to list.
  const names = testResults.flatMap((file) => (file.testExecError ? [`FAILED ${file.testFilePath}`] : []));
  const reasons = new Map<string, number>();
  for (const { status, fullName } of testResults.flatMap((file) => file.testResults)) {
    if (status === 'failed') names.push(`FAILED ${fullName}`);
    if (status !== 'pending' && status !== 'todo') continue;
    // The skip reason is in the title of the test or of an enclosing `describe`.
    const reason = /\(((?:did not run|does not apply): .+?)\)/.exec(fullName)?.[1] ?? 'did not run: not asked for';
    const fails = noSkips && reason.startsWith('did not run');
    counts[fails ? 'failed' : 'skipped']++;
    const line = fails ? `FAILED, ${reason}` : reason;
    reasons.set(line, (reasons.get(line) ?? 0) + 1);
  }
  const lines = [...reasons]
    .sort(([, one], [, other]) => other - one)
    .map(([reason, count]) => `${String(count).padStart(5)} ${reason}`);
  // If a filter selects only skipped tests, or no title, Jest reports a success. That would pass for a check that was made.
  if (!maySkipAll && counts.skipped > 0 && counts.passed + counts.failed === 0) {
    counts.failed = 1;
    lines.push(NOTHING_RAN);
  }
  return { counts, text: [...names, ...lines, lineOf(counts)].join('\n') };
}

/** Lists the slowest specs with their phases. Only a serial spec has the machine to itself. */
export function slowestOf(specs: TestResult[], count: number) {
  const slowest = specs.toSorted((one, other) => other.perfStats.runtime - one.perfStats.runtime).slice(0, count);
  const lines = slowest.map(({ perfStats, testFilePath, displayName }) => {
    const seconds = (perfStats.runtime / 1_000).toFixed(0).padStart(5);
    return `${seconds} s  ${relative(root, testFilePath)} (${displayName?.name})`;
  });
  return ['The slowest specs:', ...lines].join('\n');
}
