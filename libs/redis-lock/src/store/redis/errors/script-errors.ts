/** What servers put in front of an error that was raised in a script: its digest, and one position or several. */
const WRAPPING = /^(?:ERR )?(?:Error running script \(call to \w+\): |@?user_script: ?\d+: )+-?/;

/**
 * An error as Redis words it outside a script, beginning with its code. Redis 6.2 and Dragonfly wrap whatever a command
 * in a script fails with, and later versions of Redis what a script raises itself.
 */
export function unwrapScriptError(message: string): string {
  const inner = message.replace(WRAPPING, '');
  return inner === message || /^[A-Z]+ /.test(inner) ? inner : `ERR ${inner}`;
}
