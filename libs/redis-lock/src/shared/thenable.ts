/** Whether `await` would wait for a value: a promise of any library or realm, or a lazy query. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | null | undefined)?.then === 'function';
}
