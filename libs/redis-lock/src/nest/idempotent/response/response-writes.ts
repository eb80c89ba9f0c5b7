import type { ServerResponse } from 'node:http';

/** The methods through which Express, Fastify and handlers send everything. */
export type WriteMethod = 'writeHead' | 'write' | 'end';

/** Handles one call. `proceed` makes the original call. */
export type CallHook<Name> = (method: Name, args: unknown[], proceed: () => unknown) => unknown;

/** Passes every write to a hook, until you call the returned function. */
export function hookWrites(response: ServerResponse, hook: CallHook<WriteMethod>): () => void {
  return hookCalls(response, ['writeHead', 'write', 'end'], hook);
}

/** Like {@link hookWrites}, for any methods. Skips those that the response doesn't have. */
export function hookCalls<Name extends string>(response: object, methods: Name[], hook: CallHook<Name>): () => void {
  const target = response as Record<Name, unknown>;
  let active: CallHook<Name> | undefined = hook;
  for (const method of methods) {
    const original: unknown = target[method];
    if (typeof original !== 'function') continue;
    const hooked = (...args: unknown[]): unknown => {
      const proceed = (): unknown => original.apply(response, args);
      return active ? active(method, args, proceed) : proceed();
    };
    target[method] = hooked;
  }
  // Putting the originals back would also remove what others have wrapped around them since.
  return () => void (active = undefined);
}
