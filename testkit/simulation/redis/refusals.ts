/**
 * Throws for a command or option that the simulated Redis doesn't implement. The error is a TypeError, unlike Redis's
 * error replies, so neither `redis.pcall` nor the library can swallow it.
 */
export function refuse(command: string, ...words: readonly unknown[]): never {
  throw new TypeError(`The simulated Redis doesn't implement ${[command, ...words].join(' ')}`);
}

/** Refuses any arguments that are left over. */
export function refuseAny(command: string, rest: readonly unknown[]) {
  if (rest.length > 0) refuse(command, ...rest);
}

/** Compares the error's name, because under Jest a compiled script has a different TypeError class. */
export function isRefusal(error: unknown) {
  return (error as Error | undefined)?.name === 'TypeError';
}

/**
 * Reads the options of a command, and refuses those that aren't listed.
 *
 * @param known how many values follow each option
 * @returns the values of each option that is present
 */
export function optionsOf(
  command: string,
  words: readonly unknown[],
  known: Record<string, number>,
): Record<string, unknown[] | undefined> {
  const options: Record<string, unknown[]> = {};
  for (let index = 0; index < words.length;) {
    const name = String(words[index++]).toUpperCase();
    const count = known[name];
    if (count === undefined || index + count > words.length) refuse(command, name);
    options[name] = words.slice(index, (index += count));
  }
  return options;
}
