/** An error of ioredis, with the command that failed. */
type CommandError = Error & { command?: { readonly name: string; readonly args: readonly unknown[] } };

/** Removes the password from the error of a failed login. It becomes the `cause` of our errors, which people log. */
export function hidePassword(error: CommandError): void {
  const name = error.command?.name.toLowerCase();
  if (name !== 'auth' && name !== 'hello') return;
  error.command = { name, args: [] };
  // A server that doesn't know a command quotes its arguments.
  const message = error.message.replace(/, with args beginning with.*/s, '');
  Object.defineProperties(error, { message: { value: message }, stack: { value: `${error.name}: ${message}` } });
}
