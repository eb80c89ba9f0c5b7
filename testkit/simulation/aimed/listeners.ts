import type { LockHandle } from 'nestjs-redis-lock';
import type { Caller } from '../callers.ts';
import { shutDown } from '../faults.ts';
import { ALONE } from '../ledger.ts';
import type { Request } from '../operations.ts';
import type { AimedWorld } from './aimed-world.ts';

const EVENTS = ['acquired', 'released', 'refused', 'lost'] as const;

/**
 * Makes a call that a listener interferes with. Listeners run in the middle of the client's own steps, also those for
 * other callers.
 */
export async function listen(caller: Caller, { key, options }: Request) {
  const { client, node, name } = caller;
  const world = caller.world as AimedWorld;
  const controller = new AbortController();
  let held: LockHandle | undefined;
  const reactions = {
    abort: () => controller.abort(),
    release: () => void (caller.releasedEarly = held)?.release(),
    force: () => world.force(key),
    close: () => world.isOver || shutDown(world, node),
  };
  const event = caller.any(EVENTS);
  const reaction = caller.any(['abort', 'abort', 'release', 'release', 'force', 'close'] as const);
  const listener = () => {
    world.trace?.add(`${name} hears "${event}", and reacts: ${reaction}`);
    reactions[reaction]();
  };
  client.events.once(event, listener);
  try {
    const acquiring = client.acquire(caller.any([key, key, ['a', 'b']]), { ...options, signal: controller.signal });
    await caller.hold(acquiring, ALONE, async (lock) => {
      held = lock;
      await caller.work();
    });
  } finally {
    client.events.off(event, listener);
  }
}
