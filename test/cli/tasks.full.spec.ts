import { hostname, userInfo } from 'node:os';
import { expect, test } from '@jest/globals';
import type { TaskStatus } from 'nestjs-redis-lock';
import { PageStream } from '../dashboard/support/page-stream.js';
import { dailyTask } from '../support/workloads/daily-task.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { deferred, waitFor } from '../support/time/wait-for.js';
import { cli, cliJson } from './support/cli.js';
import { RunningProgram } from './support/running-program.js';
import { describeWithTerminal, Terminal } from './support/terminal.js';

const HERE = `${hostname()}:${process.pid}`;

describeWithRedisServer('The tasks command', () => {
  const fixture = LockFixture.use();

  const redis = (): string[] => ['--url', fixture.server.url, '--prefix', fixture.prefix];
  const tasks = async (...args: string[]) => cli(['tasks', ...args, ...redis()]);

  /** A live node with a task that has run once. */
  async function node() {
    const locks = fixture.client();
    const task = dailyTask(fixture, locks, 'report');
    await locks.runTask('report');
    task.ticks.length = 0;
    const status = async (): Promise<TaskStatus | undefined> => (await locks.listTasks())[0];
    const isListening = async (): Promise<boolean> => (await fixture.redis.pubsub('CHANNELS', '*task*')).length > 0;
    await waitFor(isListening, { what: 'the node takes requests' });
    return { locks, task, status };
  }

  test('says what ran, what failed and why, and what is paused, with no node up', async () => {
    const { locks, task } = await node();
    task.work = () => Promise.reject(new TypeError('no \u001b[31mrows\nsecond line'));
    await rejection(locks.runTask('report', { tick: task.lastTick, by: 'ann' }));
    dailyTask(fixture, locks, 'cleanup');
    await locks.runTask('cleanup');
    await locks.pauseTask('cleanup', { by: 'bob\u001b[2J' });
    const expected = await locks.listTasks();
    await locks.close();
    const tick = new Date(task.lastTick).toISOString().replace('.000', '');

    const { code, stdout } = await tasks();
    const [head, cleanup, report, , ...notes] = stdout
      .trimEnd()
      .split('\n')
      .map((line) => line.split(/ {2,}/));
    const time = expect.stringMatching(/\d\d:\d\d:\d\d$/);
    expect(head).toEqual(['TASK', 'STATE', 'SCHEDULE', 'NEXT TICK', 'LAST RUN', 'LAST SUCCESS', 'RECENT']);
    expect(cleanup).toEqual([
      'cleanup',
      'paused',
      task.schedule,
      'paused',
      expect.stringMatching(/^ok /),
      time,
      '1/1 ok',
    ]);
    expect(report).toEqual([
      'report',
      'failed',
      task.schedule,
      time,
      expect.stringMatching(/^failed /),
      time,
      '1/2 ok',
    ]);
    expect(notes.flat()).toEqual([
      expect.stringContaining('cleanup: paused until it is resumed (by bob\\x1b[2J at '),
      expect.stringContaining(` on ${HERE} (tick ${tick}): TypeError: no \\x1b[31mrows second line`),
      `report: to rerun: tasks run report --tick ${tick} --prefix ${fixture.prefix} --url ${fixture.server.url}`,
    ]);
    expect(code).toBe(0);

    expect((await tasks('report')).stdout).toMatch(
      new RegExp(`failed .* ${tick} +ann\\n {2}TypeError: no .*line\\n.* ok `),
    );
    expect((await cliJson(['tasks', ...redis()])).json).toEqual({ tasks: expected });
    expect((await cliJson(['tasks', 'report', ...redis()])).json).toEqual(expected[1]);
  });

  test('exits with 1 and names the prefix if it finds nothing', async () => {
    const where = `under the prefix "${fixture.prefix}".\n`;
    expect(await tasks()).toEqual({ code: 1, stdout: `There are no tasks ${where}`, stderr: '' });
    expect(await tasks('report')).toEqual({ code: 1, stdout: `There is no task "report" ${where}`, stderr: '' });
  });

  test('run says where the run began, and waits for it', async () => {
    const { task, status } = await node();
    const finish = deferred();
    task.work = async () => finish.promise;
    const tick = new Date(task.lastTick).toISOString();
    const program = RunningProgram.start([
      'tasks',
      'run',
      'report',
      '--tick',
      tick,
      '--yes',
      '--by',
      'ann',
      ...redis(),
    ]);
    fixture.closeLater(() => program.kill());
    await waitFor(() => program.stderr.includes(`Started on ${HERE}.`), { what: 'it says where', timeoutMs: 30_000 });
    expect(await tasks('run', 'report', '--yes')).toMatchObject({
      code: 1,
      stdout: 'Nothing was started: report is running, in its cooldown, or locked for a moment by a tick.\n',
    });
    expect(program.stdout).toBe('');
    finish.resolve();
    expect(await program.exit()).toBe(0);
    expect(program.stdout).toMatch(/^Done in /);
    expect(task.ticks).toEqual([task.lastTick]);
    expect((await status())?.runs[0]).toMatchObject({ by: 'ann', failed: false });
  });

  test('run exits with 1 and prints the error if the run fails', async () => {
    const { task } = await node();
    task.work = () => Promise.reject(new RangeError('too many rows'));
    const { code, json } = await cliJson(['tasks', ...redis(), 'run', 'report', '-y', '--tick', String(task.lastTick)]);
    expect(json).toMatchObject({ ran: true, pid: process.pid, failed: true, error: 'RangeError: too many rows' });
    expect([code, task.ticks]).toEqual([1, [task.lastTick]]);
  });

  test('--check fails until the failed tick is rerun, and run without --tick prints the command for that', async () => {
    const { locks, task, status } = await node();
    task.work = () => Promise.reject(new Error('no rows'));
    await rejection(locks.runTask('report', { tick: task.lastTick }));
    task.work = () => undefined;
    const { code, stderr } = await tasks('run', 'report', '--yes');
    expect([code, (await tasks('--check')).code]).toEqual([0, 1]);
    const [, rerun = ''] = /Use: tasks (.*)/.exec(stderr) ?? [];
    await cli(['tasks', ...rerun.split(' '), '--yes']);
    expect([task.ticks, (await tasks('--check')).code]).toEqual([[task.lastTick, undefined, task.lastTick], 0]);
    expect((await status())?.runs[0]?.by).toBe(userInfo().username);
  });

  test('the hint for a mistyped name repeats the prefix', async () => {
    await node();
    const { stderr } = await tasks('run', 'reprot', '--yes');
    expect(stderr).toContain(`See all tasks with: tasks --prefix ${fixture.prefix} --url`);
  });

  test('--check finds an overdue task while no node is up', async () => {
    const settings = { pauses: [], declared: { at: 1, schedule: '0 2 * * * UTC', nextTick: Date.now() - 60_000 } };
    await fixture.redis.set(
      `${fixture.prefix}:{scheduler-settings:report}:answer`,
      JSON.stringify(settings),
      'PX',
      600_000,
    );
    const advice =
      /overdue[^]*was due[^]*disabled:? +tasks pause report --prefix[^]*deleted:? +tasks remove report --prefix/;
    expect(await tasks('--check')).toMatchObject({ code: 1, stdout: expect.stringMatching(advice) });
    expect(await tasks('report', '--check')).toMatchObject({ code: 1, stdout: expect.stringMatching(advice) });
    expect((await tasks()).code).toBe(0);
  });

  test('--check fails for a run that has been going for longer than --max-run', async () => {
    const { locks, task, status } = await node();
    const finish = deferred();
    task.work = async () => finish.promise;
    const run = locks.runTask('report');
    await waitFor(async () => (await status())?.health.state === 'running');
    expect((await tasks('--check', '--max-run', '1h')).code).toBe(0);
    expect(await tasks('--check', '--max-run', '1ms')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/\nreport: running for .*, longer than --max-run\n$/),
    });
    finish.resolve();
    await run;
    expect((await tasks('report', '--check', '--max-run', '1ms')).code).toBe(0);
  });

  test.each([[['--max-run', '1h']], [['--check', '--max-run', 'soon']]])('rejects %j', async (flags) => {
    expect(await tasks(...flags)).toMatchObject({ code: 2, stderr: expect.stringContaining('--max-run') });
  });

  test('accepts a time in the format that it prints', async () => {
    const { task, status } = await node();
    const [, nextTick = ''] = /Next tick +(.*)/.exec((await tasks('report')).stdout) ?? [];
    await tasks('pause', 'report', '--until', nextTick, '--yes');
    expect((await status())?.pause?.until).toBe(task.nextTick);
  });

  test('remove deletes all data of a task, but not during a run', async () => {
    const { locks } = await node();
    await locks.pauseTask('report');
    const history = JSON.stringify([{ at: 1, ms: 1, failed: false }]);
    await fixture.redis.set(`${fixture.prefix}:{scheduler:report:runs}:trace`, history, 'PX', 600_000);
    await locks.close();
    const lock = await fixture.client().acquire('scheduler:report');
    expect(await tasks('remove', 'report', '--yes')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/is running/),
    });
    expect(await fixture.client().listTasks()).toMatchObject([{ pause: {}, runs: [{}] }]);
    await lock.release();
    expect(await tasks('remove', 'report', '--yes')).toEqual({ code: 0, stdout: 'report was removed.\n', stderr: '' });
    expect(await fixture.redis.keys(`${fixture.prefix}:*report*`)).toEqual([]);
  });

  test('remove clears the pause and the history of a task that a node still schedules, and the task is listed again', async () => {
    const { locks, task } = await node();
    await locks.pauseTask('report');
    await tasks('remove', 'report', '--yes');
    const listed = await waitFor(async () => (await fixture.client().listTasks())[0]);
    expect(listed).toMatchObject({ runs: [], pause: undefined, nextTick: task.nextTick });
  });

  test('run exits with 2 if no node is up', async () => {
    await (await node()).locks.close();
    const { code, stdout, stderr } = await tasks('run', 'report', '--yes');
    expect(stderr).toMatch(/^error: no node that has the task "report" is up/);
    expect([code, stdout]).toEqual([2, '']);
  });

  test('pause and resume record who did it', async () => {
    const { status } = await node();
    const paused = await tasks('pause', 'report', '--until', '8h', '--yes', '--by', 'ann');
    expect(paused).toEqual({
      code: 0,
      stdout: expect.stringMatching(/^report is paused until .*\d \(by ann at /),
      stderr: '',
    });
    const { since = 0, until = 0 } = (await status())?.pause ?? {};
    expect(Math.round((until - since) / 60_000)).toBe(480);
    expect((await tasks('resume', 'report', '--yes', '--by', 'bob')).stdout).toMatch(/^report was resumed\. Its next/);
    expect(await tasks('resume', 'report', '--yes')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/wasn't paused/),
    });
    expect(await status()).toMatchObject({ pause: undefined, resumed: { by: 'bob' } });
  });

  test.each([
    [['pause', 'report'], /without a terminal\nPass --yes/],
    [['pause', 'reprot', '--yes'], /There is no task "reprot"/],
    [['remove', 'reprot', '--yes'], /There is no task "reprot"/],
    [['run', 'reprot', '--yes'], /reprot/],
    [['pause', 'report', '--yes', '--until', 'tonight'], /--until.*tonight/],
    [['pause', 'report', '--yes', '--until', '2020-01-01T00:00Z'], /--until.*future/],
    [['run', 'report', '--yes', '--tick', '2020-01-01T00:07Z'], /tick/],
    [['run', 'report', '--yes', '--tick', '02:00'], /--tick.*02:00/],
    [['resume', 'report', '--until', '8h'], /unknown option '--until'[^]*tasks resume --help/],
  ])('%j exits with 2 and changes nothing', async (args, says) => {
    const { task, status } = await node();
    const before = await status();
    expect(await tasks(...args)).toEqual({ code: 2, stdout: '', stderr: expect.stringMatching(says) });
    expect([await status(), task.ticks]).toEqual([before, []]);
  });

  test.each(['run', 'pause', 'resume', 'remove'])('%s has help with examples and exit codes', async (name) => {
    const { code, stdout } = await cli(['tasks', name, '--help']);
    expect(stdout).toContain(`\nExamples:\n  $ nestjs-redis-lock tasks ${name}`);
    expect([code, stdout.match(/Exit codes:/g)]).toEqual([0, ['Exit codes:']]);
  });

  test('shows tasks in the standalone dashboard, which can run one with --task-actions', async () => {
    const { task } = await node();
    const program = RunningProgram.start(['dashboard', '--port', '0', '--json', '--task-actions', ...redis()]);
    fixture.closeLater(() => program.kill());
    const { url } = JSON.parse(await program.line()) as { url: string };
    const page = await PageStream.open(`${url}?stream`);
    fixture.closeLater(() => page.close());
    expect(await page.until('it appears', (frame) => frame.tasks?.[0])).toMatchObject({ nextTick: task.nextTick });
    const headers = { 'content-type': 'application/json', 'sec-fetch-site': 'same-origin' };
    const body = JSON.stringify({ action: 'run', task: 'report' });
    const response = await fetch(url, { method: 'POST', headers, body });
    expect(await response.json()).toEqual({ started: { host: hostname(), pid: process.pid } });
    const { runs } = await page.until('it has run', (frame) => frame.tasks?.find((row) => row.runs.length === 2));
    expect(runs[0]?.by).toMatch(/^the lock dashboard on /);
    expect(await program.end()).toBe(0);
  });

  describeWithTerminal('in a terminal', () => {
    test("release warns that a task's next attempt or tick may overlap its current run", async () => {
      await fixture.client().acquire('scheduler:report');
      const terminal = Terminal.run(['release', 'scheduler:report', ...redis()]);
      fixture.closeLater(() => terminal.kill());
      await terminal.shows(/next attempt or tick may start beside[^]*\[y\/N\]/);
      terminal.type('n\n');
      expect(await terminal.exit()).toBe(1);
    });

    test.each([
      [['release', 'order:7'], 'lock'],
      [['tasks', 'pause', 'report'], 'task'],
    ])('%j says that the outcome is unknown if Redis hangs after the confirmation', async (command, kind) => {
      await (await node()).locks.acquire('order:7');
      const proxy = await fixture.proxy();
      const terminal = Terminal.run([...command, '--url', proxy.url, '--prefix', fixture.prefix, '--timeout', '1s']);
      fixture.closeLater(() => terminal.kill());
      await terminal.shows(/\[y\/N\]/);
      proxy.hold('commands');
      terminal.type('y\n');
      expect(await terminal.exit()).toBe(2);
      expect(terminal.shown).toMatch(
        new RegExp(`The outcome is unknown: [^]*may still take effect. Check the ${kind}`),
      );
    });

    test.each(['pause', 'resume'])('%s leaves a pause that was made during the prompt', async (action) => {
      const { locks, status } = await node();
      const terminal = Terminal.run(['tasks', action, 'report', ...redis()]);
      fixture.closeLater(() => terminal.kill());
      await terminal.shows(/\[y\/N\]/);
      const { pause } = await locks.pauseTask('report', { by: 'eve' });
      terminal.type('y\n');
      expect([await terminal.exit(), (await status())?.pause]).toEqual([1, pause]);
      expect(terminal.shown).toContain('in the meantime, report was paused until it is resumed (by eve at ');
    });

    test('pause changes the end of a pause that it has shown', async () => {
      const { locks, status } = await node();
      await locks.pauseTask('report', { by: 'eve', until: '1h' });
      const terminal = Terminal.run(['tasks', 'pause', 'report', '--by', 'ann', ...redis()]);
      fixture.closeLater(() => terminal.kill());
      await terminal.shows(/by eve[^]*\[y\/N\]/);
      terminal.type('y\n');
      expect([await terminal.exit(), (await status())?.pause]).toMatchObject([0, { by: 'ann', until: undefined }]);
    });

    test.each([
      ['y', 0, true],
      ['n', 1, false],
    ])('shows the task and asks before it pauses: %s', async (input, code, isPaused) => {
      const { task, status } = await node();
      const terminal = Terminal.run(['tasks', 'pause', 'report', ...redis()]);
      fixture.closeLater(() => terminal.kill());
      await terminal.shows(/all nodes[^]*Pause report until it is resumed\? \[y\/N\]/);
      expect(terminal.shown).toContain(task.schedule);
      terminal.type(`${input}\n`);
      expect([await terminal.exit(), (await status())?.pause !== undefined]).toEqual([code, isPaused]);
    });
  });
});
