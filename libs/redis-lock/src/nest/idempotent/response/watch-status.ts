import type { ServerResponse } from 'node:http';
import { HiddenField } from '../../../shared/hidden-field.js';

const statusWatches = new HiddenField<{ get(): number; set(code: number): void }>();

/** Shared by all responses, because V8 keeps an accessor, and all it refers to, until a full garbage collection. */
const WATCHED_STATUS: PropertyDescriptor = {
  configurable: true,
  enumerable: true,
  get() {
    return statusWatches.get(this)?.get();
  },
  set(code: number) {
    statusWatches.get(this)?.set(code);
  },
};

/** Reports every status, whichever method sets it, until you call the returned function. */
export function watchStatus(raw: ServerResponse, onStatus: (code: number) => void): () => void {
  let active: typeof onStatus | undefined = onStatus;
  const earlier = statusWatches.get(raw);
  // Reads and writes still reach what was there before: an earlier watch, or the response's own accessor.
  const inner: PropertyDescriptor | undefined = earlier ?? statusPropertyOf(raw);
  let status = raw.statusCode;
  statusWatches.set(raw, {
    get: inner?.get?.bind(raw) ?? ((): number => status),
    set: (code: number): void => {
      inner?.set?.call(raw, code);
      status = code;
      active?.(code);
    },
  });
  if (!earlier) Object.defineProperty(raw, 'statusCode', WATCHED_STATUS);
  return () => void (active = undefined);
}

/** The own or inherited property. On HTTP/2, it's an accessor. */
function statusPropertyOf(owner: object | null): PropertyDescriptor | undefined {
  if (!owner) return undefined;
  return Object.getOwnPropertyDescriptor(owner, 'statusCode') ?? statusPropertyOf(Reflect.getPrototypeOf(owner));
}
