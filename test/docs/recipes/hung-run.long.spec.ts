import { expect, test } from '@jest/globals';
import { CronJob } from 'cron';
import { currentTask, type GuardOptions } from 'nestjs-redis-lock/core';
import { cli } from '../../cli/support/cli.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { sections } from '../markdown.js';
import { readPage } from '../pages.js';

const cronTime = '* * * * * *';

/** What someone who follows the steps can do. */
interface Operator {
  /** Runs a command, and returns its output. */
  run(command: string): Promise<string>;
  stopProcess(): Promise<unknown>;
}

/** The sentences of the numbered steps. */
function sentences(): string[] {
  const section = sections(readPage('docs/dashboard-and-cli.md')).get('Stopping a hung run') ?? '';
  const steps = section.split(/^\d\. /m).slice(1);
  return steps.flatMap((step) => step.replaceAll(/\s+/g, ' ').split(/(?<=\.) /));
}

/** Runs the steps' commands in order. For an "If", runs the command that is printed with its words and the run's tick. */
async function followSteps(operator: Operator): Promise<void> {
  let output = '';
  let tick = '';
  for (const sentence of sentences()) {
    if (sentence.startsWith('A run without a tick')) continue; // these runs have an unfinished tick
    const word = /^If [^"]*"(.+?)"/.exec(sentence)?.[1];
    const printed = word && new RegExp(`${word}:? +(tasks .* ${tick})`).exec(output)?.[1];
    if (printed) await operator.run(printed);
    if (sentence.startsWith('Stop that process')) await operator.stopProcess();
    for (const [, command = ''] of sentence.matchAll(/`((?:tasks|release) .+?)`/g)) {
      output = await operator.run(command.replace('<name>', 'export'));
      tick ||= / running .* (\S+Z) /.exec(output)?.[1] ?? '';
    }
  }
}

describeWithRedis('The steps for stopping a hung run', () => {
  const fixture = LockFixture.use();

  test.each<[GuardOptions, NodeJS.Signals]>([
    [{}, 'SIGKILL'],
    [{ catchUp: '6h' }, 'SIGKILL'],
    [{ attempts: 3 }, 'SIGKILL'],
    [{}, 'SIGTERM'],
  ])('complete its tick once, with %j, after %s', async (options, signal) => {
    const finishesItself = signal === 'SIGTERM';
    const hungNode = fixture.process(new URL('hung-run.mjs', import.meta.url), { cronTime, options });
    const hung = (await hungNode.waitForEvent('hung'))['tick'];

    const done: unknown[] = [];
    const locks = fixture.client({ logger: { warn: () => {} } });
    const onTick = locks.guard('export', async () => void done.push(currentTask().tick), {
      ...options,
      job: () => job,
    });
    const job: CronJob = CronJob.from({ cronTime, onTick, start: true });
    fixture.closeLater(async () => job.stop());
    await waitFor(() => job.lastDate(), { what: 'the run hangs across a later tick' });

    await followSteps({
      async run(command) {
        const args = [...command.split(' '), '--url', fixture.url, '--prefix', fixture.prefix];
        // Even a paused task takes its lock for a moment at each tick, and then refuses a run by hand.
        const result = await waitFor(async () => {
          const tried = await cli(command === 'tasks export' ? args : [...args, '--yes']);
          return !tried.stdout.startsWith('Nothing was started') && tried;
        });
        const findsNoLock = finishesItself && command.startsWith('release');
        expect({ command, ...result }).toMatchObject({ code: findsNoLock ? 1 : 0 });
        // A person is slower than the schedule.
        if (command.startsWith('tasks resume')) {
          const resumedAt = Date.now();
          await waitFor(() => done.some((tick) => Number(tick) > resumedAt), { what: 'a new tick has run' });
        }
        return result.stdout;
      },
      async stopProcess() {
        hungNode.kill(signal);
        return hungNode.exit();
      },
    });

    expect((await locks.listTasks())[0]?.pause).toBeUndefined();
    expect(done.filter((tick) => tick === hung)).toEqual(finishesItself ? [] : [hung]);
  });
});
