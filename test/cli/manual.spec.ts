import { describe, expect, test } from '@jest/globals';
import type { Argument } from 'commander';
import { CONNECTION_FLAGS, OUTPUT_FLAGS } from '../../libs/redis-lock/src/cli/connection/flags.js';
import { CHECKS } from '../../libs/redis-lock/src/cli/doctor/checks/index.js';
import { CONNECTION } from '../../libs/redis-lock/src/cli/doctor/run-checks.js';
import { createProgram } from '../../libs/redis-lock/src/cli/program.js';
import { sections, tableRows } from '../docs/markdown.js';
import { readPage } from '../docs/pages.js';

const page = sections(readPage('docs/dashboard-and-cli.md'));

/** Every command, each followed by its subcommands. */
const commands = createProgram().commands.flatMap((command) => [
  { name: command.name(), command },
  ...command.commands.map((sub) => ({ name: `${command.name()} ${sub.name()}`, command: sub })),
]);

/** The cells of the first columns of a table, without backticks. */
function cells(title: string, columns: number): string[] {
  const rows = tableRows(page.get(title) ?? '');
  return rows.map((row) => row.slice(0, columns).join(' ').replaceAll('`', ''));
}

const usageOf = (argument: Argument): string => (argument.required ? `<${argument.name()}>` : `[${argument.name()}]`);

describe("The manual's page on the command line", () => {
  test('lists every command', () => {
    const usages = commands.map(({ name, command }) => [name, ...command.registeredArguments.map(usageOf)].join(' '));
    expect(cells('The command line', 1)).toEqual([...usages, 'help [command]']);
  });

  test('lists every check of the doctor, in order', () => {
    expect(cells('Checks', 1)).toEqual([CONNECTION, ...CHECKS.map(({ name }) => name)]);
  });

  test('lists every flag', () => {
    const common = [...CONNECTION_FLAGS, ...OUTPUT_FLAGS].map(([flags]) => flags);
    const own = commands.flatMap(({ name, command }) =>
      command.options
        .filter(({ flags }) => !common.includes(flags))
        .map(({ flags }) => `${name} ${flags.replace(/^-\w, /, '')}`),
    );
    expect(cells('Flags', 1)).toEqual(common);
    const documented = tableRows(page.get('Command flags') ?? '').flatMap(([names = '', flag = '']) =>
      names.split(', ').map((name) => `${name} ${flag}`.replaceAll('`', '')),
    );
    expect(documented.sort()).toEqual(own.sort());
  });
});
