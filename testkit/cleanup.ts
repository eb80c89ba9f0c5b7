/** Cleanup tasks that run in reverse order when the program ends. */
export class Cleanup {
  #tasks: (() => unknown)[] = [];
  #running: Promise<void> | undefined;
  #report;

  /** @param report prints the error of a task */
  constructor(report: (error: unknown) => void = (error) => console.error(error)) {
    this.#report = report;
  }

  /** @param task may return a promise */
  add(task: () => unknown) {
    if (this.started) throw new Error('This program is being stopped');
    this.#tasks.push(task);
  }

  get started() {
    return this.#running !== undefined;
  }

  /** Safe to call at any time, and repeatedly. If a task fails, the others still run. */
  run() {
    this.#running ??= this.#run();
    return this.#running;
  }

  async #run() {
    for (let task = this.#tasks.pop(); task; task = this.#tasks.pop()) {
      try {
        await task();
      } catch (error) {
        this.#report(error);
        process.exitCode = 1;
      }
    }
  }
}

/** Runs the cleanup when a signal terminates the program. After SIGKILL, janitor.mjs kills the child processes. */
export function cleanUpOnSignals(cleanup: Cleanup) {
  const end = (code: number) => void cleanup.run().finally(() => process.exit(code));
  process
    .on('SIGHUP', () => end(129))
    .on('SIGINT', () => end(130))
    .on('SIGTERM', () => end(143));
  if (process.env.npm_lifecycle_event === undefined) return;
  // npm forwards signals to our parent shell, which exits without forwarding them. So watch for that exit.
  const shell = process.ppid;
  setInterval(() => process.ppid === shell || end(143), 500).unref();
}
