import type { Command } from 'commander';

/** The shells with a completion script. */
export type Shell = 'bash' | 'zsh' | 'fish';

const NAME = 'nestjs-redis-lock';

/** Generates each shell's script from the program's definition, so that no command or flag is missing. */
export const SHELLS: Readonly<Record<Shell, (program: Command) => string>> = { bash, zsh, fish };

interface Entry {
  readonly name: string;
  readonly summary: string;
  readonly flags: readonly { readonly long: string; readonly help: string; readonly takesValue: boolean }[];
  readonly subcommands: readonly Entry[];
}

function entriesOf(program: Command): readonly Entry[] {
  return program.commands.map((command) => ({
    name: command.name(),
    summary: command.summary(),
    flags: command.options.map(({ long, description, required }) => ({
      long: long ?? '',
      help: description,
      takesValue: required,
    })),
    subcommands: entriesOf(command),
  }));
}

function bash(program: Command): string {
  const entries = entriesOf(program);
  const flagsOf = ({ flags }: Entry): string => `${flags.map(({ long }) => long).join(' ')} --help`;
  const cases = entries.map((entry) => {
    const { name, subcommands } = entry;
    if (subcommands.length === 0) return `    ${name}) words="${flagsOf(entry)}" ;;`;
    return `    ${name}) words="${flagsOf(entry)}"
      if [ "$COMP_CWORD" -eq 2 ]; then words="${subcommands.map((sub) => sub.name).join(' ')} $words"; else case "\${COMP_WORDS[2]}" in
${subcommands.map((sub) => `        ${sub.name}) words="${flagsOf(sub)}" ;;`).join('\n')}
      esac; fi ;;`;
  });
  return `_nestjs_redis_lock() {
  local words="${entries.map(({ name }) => name).join(' ')} help"
  if [ "$COMP_CWORD" -gt 1 ]; then case "\${COMP_WORDS[1]}" in
${cases.join('\n')}
    help) ;;
    completion) words="bash zsh fish" ;;
  esac; fi
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _nestjs_redis_lock ${NAME}
`;
}

/** Quotes a text for all three shells. */
const quoted = (text: string): string => `'${text.replaceAll("'", '’')}'`;

function zsh(program: Command): string {
  const safe = (text: string): string => text.replace(/[[\]:\\]/g, '\\$&');
  const entries = entriesOf(program);
  const argumentsOf = ({ flags, subcommands }: Entry): string => {
    const specs = flags.map(
      ({ long, help, takesValue }) => `*${long}[${safe(help)}]${takesValue ? ':value:_files' : ''}`,
    );
    if (subcommands.length > 0) specs.push(`1:command:(${subcommands.map(({ name }) => name).join(' ')})`);
    return `_arguments ${specs.map(quoted).join(' ')} '*:key:'`;
  };
  const cases = entries.map((entry) => {
    const { name, subcommands } = entry;
    if (subcommands.length === 0) return `    ${name}) ${argumentsOf(entry)} ;;`;
    return `    ${name}) case $(( CURRENT > 2 )):$words[2] in
${subcommands.map((sub) => `      1:${sub.name}) ${argumentsOf(sub)} ;;`).join('\n')}
      *) ${argumentsOf(entry)} ;;
    esac ;;`;
  });
  return `#compdef ${NAME}
_nestjs_redis_lock() {
  local -a commands=(${entries.map(({ name, summary }) => quoted(`${name}:${safe(summary)}`)).join(' ')})
  if (( CURRENT == 2 )); then _describe command commands; return; fi
  shift words; (( CURRENT-- ))
  case $words[1] in
${cases.join('\n')}
  esac
}
if [ "$funcstack[1]" = "_nestjs_redis_lock" ]; then _nestjs_redis_lock "$@"; else compdef _nestjs_redis_lock ${NAME}; fi
`;
}

function fish(program: Command): string {
  const afterSubcommand = (...entries: readonly Entry[]): string =>
    `__fish_seen_subcommand_from ${entries.map(({ name }) => name).join(' ')}`;
  const offer = (when: string, { name, summary }: Entry): string =>
    `complete -c ${NAME} -n '${when}' -f -a ${name} -d ${quoted(summary)}`;
  const offerFlags = (when: string, { flags }: Entry): string[] =>
    flags.map(
      ({ long, help, takesValue }) =>
        `complete -c ${NAME} -n '${when}' -l ${long.slice(2)}${takesValue ? ' -r' : ''} -d ${quoted(help)}`,
    );
  const lines = entriesOf(program).flatMap((entry) => [
    offer('__fish_use_subcommand', entry),
    ...offerFlags(afterSubcommand(entry), entry),
    ...entry.subcommands.flatMap((sub) => [
      offer(`${afterSubcommand(entry)}; and not ${afterSubcommand(...entry.subcommands)}`, sub),
      ...offerFlags(`${afterSubcommand(entry)}; and ${afterSubcommand(sub)}`, sub),
    ]),
  ]);
  return `${lines.join('\n')}\n`;
}
