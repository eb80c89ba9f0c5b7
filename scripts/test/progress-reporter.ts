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

  /** @param {import('@jest/test-result').AggregatedResult} results */
  onRunStart({ numTotalTestSuites }) {
    this.#bar.start(numTotalTestSuites, 0, { phase: 'tests', failed: 0 });
  }

  /**
   * @param {import('@jest/test-result').Test} test
   * @param {import('@jest/test-result').TestResult} result
   */
  onTestFileResult({ path, context }, { failureMessage, numFailingTests, console: logged = [] }) {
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
