/** Receives warnings. Nest's `Logger` is one. */
export interface LockLogger {
  /** Logs one warning. */
  warn(message: string): void;
  /**
   * Logs one line about a step in a lock's life, such as its acquisition or release. The library calls it only if you
   * set the option `debug`.
   */
  debug?(message: string): void;
}

/** Emits process warnings, which Node prints to stderr. */
export const processWarnings: LockLogger = {
  warn: (message) => process.emitWarning(message, 'LockWarning'),
  debug: (message) => process.stderr.write(`${message}\n`),
};

const logged = new WeakSet<Error>();

/** Marks an error whose reason is already in the log, and returns it. */
export function markLogged<Reason extends Error>(error: Reason): Reason {
  logged.add(error);
  return error;
}

/** Whether the reason of an error is already in the log. */
export function isLogged(error: Error): boolean {
  return logged.has(error);
}
