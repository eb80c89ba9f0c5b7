import { getEventListeners } from 'node:events';

/** For a signal that is about to abort: calls back if it has a listener, and whenever it's asked whether or why it has. */
export function onSignalRead(signal: AbortSignal, listener: () => unknown): void {
  if (getEventListeners(signal, 'abort').length > 0) listener();
  for (const name of ['aborted', 'reason', 'throwIfAborted'] as const) {
    const get = (): unknown => {
      listener();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get, configurable: true });
  }
}
