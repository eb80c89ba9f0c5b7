import { shutDown } from '../faults.ts';
import { ALONE } from '../ledger.ts';

const EVENTS = /** @type {const} */ (['acquired', 'released', 'refused', 'lost']);

/**
 * Makes a call that a listener interferes with. Listeners run in the middle of the client's own steps, also those for
 * other callers.
 *
 * @param {import('../callers.ts').Caller} caller
 * @param {import('../operations.ts').Request} request
 */
export async function listen(caller, { key, options }) {
  const { client, node, name } = caller;
  const world = /** @type {import('./aimed-world.ts').AimedWorld} */ (caller.world);
  const controller = new AbortController();
  /** @type {import('nestjs-redis-lock').LockHandle | undefined} */
  let held;
  const reactions = {
    abort: () => controller.abort(),
    release: () => void (caller.releasedEarly = held)?.release(),
    force: () => world.force(key),
    close: () => world.isOver || shutDown(world, node),
  };
  const event = caller.any(EVENTS);
  const reaction = caller.any(/** @type {const} */ (['abort', 'abort', 'release', 'release', 'force', 'close']));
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
