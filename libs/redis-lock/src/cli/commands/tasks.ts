import type { Command } from 'commander';
import { withClient } from '../connection/client.js';
import { EXIT } from '../errors.js';
import { underPrefix } from '../locks/prefix-text.js';
import { printable } from '../output/printable.js';
import { tasksText, taskText } from '../tasks/task-text.js';
import { addCommand } from './command.js';
import { addPause, addResume, addRun } from './task-actions.js';

/** `tasks` shows the scheduled tasks. Its subcommands run, pause and resume one. */
export function addTasks(program: Command): void {
  const command = addCommand(
    program,
    {
      usage: 'tasks [name]',
      summary: 'show, run, pause and resume scheduled tasks',
      description:
        'Lists every scheduled task with its schedule, next tick, last runs and last success, and says which have ' +
        "failed or are paused. With a name, it shows that task's runs. It reads from Redis, so no node has to be up.",
      examples: ['tasks', 'tasks send-invoices', "tasks --json | jq '.tasks[] | select(.pause) | .name'"],
      exits: ['A task was found', 'No task was found'],
    },
    async ({ args: [name], target, output }) => {
      const where = underPrefix(target.prefix);
      if (name === undefined) {
        const tasks = await withClient(target, async (client) => client.listTasks());
        output.write({ tasks }, () => (tasks.length > 0 ? tasksText(tasks, output) : `There are no tasks ${where}.`));
        return tasks.length > 0 ? EXIT.ok : EXIT.finding;
      }
      const [task] = await withClient(target, async (client) => client.describeTasks([name]));
      output.write(task ?? null, () =>
        task ? taskText(task, output) : `There is no task "${printable(name)}" ${where}.`,
      );
      return task ? EXIT.ok : EXIT.finding;
    },
  );
  for (const add of [addRun, addPause, addResume]) add(command);
}
