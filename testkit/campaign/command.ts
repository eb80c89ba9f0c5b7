import { Cleanup, cleanUpOnSignals } from '../cleanup.ts';
import { isGood, textOf, type Figure } from './figures.ts';
import { UsageError, type CampaignOptions } from './options.ts';

/**
 * Runs a campaign as a command, printing its progress and then its figures. The exit code is 0 if all figures are good,
 * 1 if any is bad, and 2 if the campaign could not run.
 */
export async function runCommand<Options extends CampaignOptions>({
  name,
  usage,
  readOptions,
  run,
}: {
  /** Of the npm script. */
  name: string;
  usage: string;
  readOptions: (args: string[]) => Options;
  run: (options: Options, cleanup: Cleanup, said: (line: string) => void) => Promise<Figure[]>;
}) {
  const cleanup = new Cleanup();
  cleanUpOnSignals(cleanup);
  try {
    const options = readOptions(process.argv.slice(2));
    const { json, ms, ...words } = options;
    const say = (line: string) => void (json || process.stdout.write(`${line}\n`));
    const given = Object.entries(words).flatMap(([option, word]) => (word === undefined ? [] : `--${option} ${word}`));
    const again = `npm run ${name} -- ${given.join(' ')} --minutes ${ms / 60_000}`;
    say(again);
    const figures = await run(options, cleanup, say);
    const good = isGood(figures);
    say(textOf(figures));
    if (json) process.stdout.write(`${JSON.stringify({ ...words, ms, good, figures })}\n`);
    else if (!good) say(`Once more: ${again}`);
    process.exitCode = good ? 0 : 1;
  } catch (error) {
    const text = error instanceof UsageError ? `${error.message}\n${usage}` : error;
    if (!cleanup.started) console.error(text);
    process.exitCode = 2;
  } finally {
    await cleanup.run();
  }
}
