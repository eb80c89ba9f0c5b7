import { Option } from 'commander';
import { CONNECTION_FLAGS } from '../connection/flags.js';
import { printable } from '../../shared/printable.js';

/** A command for one task, quoted for a shell. */
export function taskCommand(action: string, name: string, given: object, ...args: string[]): string {
  const flags = connectionFlags(given);
  const words = name.startsWith('-') ? [...args, ...flags, '--', quote(name)] : [quote(name), ...args, ...flags];
  return ['tasks', action, ...words].join(' ');
}

export function listCommand(given: object): string {
  return ['tasks', ...connectionFlags(given)].join(' ');
}

/** Repeats the connection flags that were given: without them, a command could reach another application's tasks. */
function connectionFlags(given: object): string[] {
  return CONNECTION_FLAGS.toReversed().flatMap(([usage]) => {
    const [flag = '', placeholder = ''] = usage.split(' ');
    const value: unknown = Reflect.get(given, new Option(usage).attributeName());
    if (typeof value !== 'string') return value ? [flag] : [];
    // Such a URL may contain a password.
    return [flag, placeholder.startsWith('<url') && /[@?]/.test(value) ? '<url>' : quote(value)];
  });
}

function quote(word: string): string {
  return /^[\w.:/@,-]+$/.test(word) ? word : `'${printable(word).replaceAll("'", "'\\''")}'`;
}
