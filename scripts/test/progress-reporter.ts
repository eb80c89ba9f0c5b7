import type { AggregatedResult, Test, TestResult } from '@jest/test-result';
import { Presets, SingleBar } from 'cli-progress';

/** How often progress is logged when the output isn't a terminal, in ms. */
const LOG_EVERY_MS = 15_000;

/** Shows a progress bar and prints failures as they happen. A full run has too many specs to list. */
export default class ProgressReporter {
  #failed = 0;
  #bar = new SingleBar(
    {
      format: '{phase} {bar} {value} of {total} specs, {failed} failed, {duration_formatted}',
      noTTYOutput: true,
      notTTYSchedule: LOG_EVERY_MS,
      stream: process.stderr,
    },
    Presets.shades_classic,
  );

  onRunStart({ numTotalTestSuites }: AggregatedResult) {
    this.#bar.start(numTotalTestSuites, 0, { phase: 'tests', failed: 0 });
  }

  onTestFileResult({ path, context }: Test, { failureMessage, numFailingTests, console: logged = [] }: TestResult) {
    if (failureMessage) {
      this.#failed += Math.max(1, numFailingTests);
      process.stderr.write(`\nFAIL ${context.config.displayName?.name} ${path}\n${failureMessage}\n`);
      for (const { message } of logged) process.stderr.write(`${message}\n`);
    }
    this.#bar.increment(1, { phase: context.config.displayName?.name, failed: this.#failed });
  }

  onRunComplete() {
    this.#bar.stop();
  }
}
