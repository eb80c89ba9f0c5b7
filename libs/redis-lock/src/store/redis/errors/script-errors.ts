/** The prefix that servers add to an error from a script: the script's digest, and one or more positions. */
const WRAPPING = /^(?:ERR )?(?:Error running script \(call to \w+\): |@?user_script: ?\d+: )+-?/;

/**
 * Returns an error as Redis words it outside a script, beginning with its code. Redis 6.2 and Dragonfly wrap the errors
 * of commands in a script, and later versions of Redis wrap the errors that a script raises itself.
 */
export function unwrapScriptError(message: string): string {
  const inner = message.replace(WRAPPING, '');
  return inner === message || /^[A-Z]+ /.test(inner) ? inner : `ERR ${inner}`;
}
