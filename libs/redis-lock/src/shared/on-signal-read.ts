/** Calls back whenever somebody asks a signal whether or why it has aborted. */
export function onSignalRead(signal: AbortSignal, listener: () => unknown): void {
  for (const name of ['aborted', 'reason', 'throwIfAborted'] as const) {
    const get = (): unknown => {
      listener();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get, configurable: true });
  }
}
