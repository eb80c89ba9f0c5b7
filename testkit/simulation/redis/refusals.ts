/**
 * Throws for a command or option that the simulated Redis doesn't implement. The error is a TypeError, unlike Redis's
 * error replies, so neither `redis.pcall` nor the library can swallow it.
 *
 * @param {string} command
 * @param {readonly unknown[]} words
 * @returns {never}
 */
export function refuse(command, ...words) {
  throw new TypeError(`The simulated Redis doesn't implement ${[command, ...words].join(' ')}`);
}

/** Refuses any arguments that are left over. @param {string} command @param {readonly unknown[]} rest */
export function refuseAny(command, rest) {
  if (rest.length > 0) refuse(command, ...rest);
}

/**
 * Compares the error's name, because under Jest a compiled script has a different TypeError class.
 *
 * @param {unknown} error
 */
export function isRefusal(error) {
  return /** @type {Error | undefined} */ (error)?.name === 'TypeError';
}

/**
 * Reads the options of a command, and refuses those that aren't listed.
 *
 * @param {string} command
 * @param {readonly unknown[]} words
 * @param {Record<string, number>} known how many values follow each option
 * @returns {Record<string, unknown[] | undefined>} the values of each option that is present
 */
export function optionsOf(command, words, known) {
  /** @type {Record<string, unknown[]>} */
  const options = {};
  for (let index = 0; index < words.length;) {
    const name = String(words[index++]).toUpperCase();
    const count = known[name];
    if (count === undefined || index + count > words.length) refuse(command, name);
    options[name] = words.slice(index, (index += count));
  }
  return options;
}
