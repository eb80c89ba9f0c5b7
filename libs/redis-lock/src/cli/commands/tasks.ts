import type { Command } from 'commander';
import { isRunning } from '../../client/tasks/data/task-record.js';
import { parseDuration, RETENTION } from '../../shared/duration.js';
import type { TaskHealth } from '../../shared/task-status.js';
import { withClient } from '../connection/client.js';
import { EXIT, UsageError } from '../errors.js';
import { underPrefix } from '../locks/prefix-text.js';
import { durationText } from '../output/duration-text.js';
import { printable } from '../../shared/printable.js';
import { tasksText, taskText } from '../tasks/task-text.js';
import { addCommand } from './command.js';
import { addPause, addRemove, addResume, addRun } from './task-actions.js';
import { coreOf } from '../../client/core-of.js';

/** The states for which `--check` exits with 1. */
const FAILING: readonly TaskHealth['state'][] = ['overdue', 'failed', 'missed'];

/** `tasks` shows the scheduled tasks. Its subcommands run, pause, resume and remove one. */
export function addTasks(program: Command): void {
  const command = addCommand<{ check?: boolean; maxRun?: string }>(
    program,
    {
      usage: 'tasks [name]',
      summary: 'show and control scheduled tasks',
      description:
        "Lists every scheduled task with its state, schedule, next tick and last runs. With a name, it shows that task's " +
        'runs. It reads from Redis, so no node has to be up.',
      flags: [
        ['--check', 'exit with 1 if a task is overdue, or its last tick failed or was missed'],
        ['--max-run <duration>', 'with --check, also if a run has been going for longer than this, such as 30m'],
      ],
      examples: [
        'tasks --check --max-run 2h',
        'tasks send-invoices',
        "tasks --json | jq '.tasks[] | select(.pause) | .name'",
      ],
      exits: ['A task was found', 'No task was found, or --check found trouble'],
    },
    async ({ args: [name], flags, target, output }) => {
      const { check, maxRun } = flags;
      if (maxRun !== undefined && !check) throw new UsageError('--max-run needs --check', 'Pass both.');
      const maxRunMs = maxRun === undefined ? Infinity : parseDuration(maxRun, '--max-run', 'flags', RETENTION);
      const where = underPrefix(target.prefix);
      const tasks = await withClient(target, async (client) =>
        name === undefined ? client.listTasks() : coreOf(client).taskControl.describe([name]),
      );
      const [task] = tasks;
      const tooLong = tasks.flatMap((each) => {
        const ms = Date.now() - (each.runs.find(isRunning)?.at ?? Infinity);
        return ms > maxRunMs ? `\n${printable(each.name)}: running for ${durationText(ms)}, longer than --max-run` : [];
      });
      output.write(name === undefined ? { tasks } : (task ?? null), () => {
        if (name === undefined)
          return task ? tasksText(tasks, { flags, output }) + tooLong.join('') : `There are no tasks ${where}.`;
        return task
          ? taskText(task, { flags, output }) + tooLong.join('')
          : `There is no task "${printable(name)}" ${where}.`;
      });
      const hasTrouble = tooLong.length > 0 || tasks.some(({ health }) => FAILING.includes(health.state));
      return !task || (check && hasTrouble) ? EXIT.finding : EXIT.ok;
    },
  );
  for (const add of [addRun, addPause, addResume, addRemove]) add(command);
}
