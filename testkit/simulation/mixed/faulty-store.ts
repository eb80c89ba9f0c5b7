import type { LockStore } from 'nestjs-redis-lock/store';
import { EVENT } from '../events.ts';
import type { MixedWorld } from './mixed-world.ts';

export type FaultyStore = LockStore & {
  lastAcquire?: ReturnType<LockStore['acquire']>;
  releaseEndedAt?: number;
  instance?: string;
};

const DELAYS_MS = [5, 50, 300, 700];

/**
 * Drops or delays individual commands, replies and grants. Unlike on the network, they can overtake each other.
 *
 * @param name of the node
 */
export function faultyStore(
  world: MixedWorld,
  name: string,
  inner: LockStore & Required<Pick<LockStore, 'holders' | 'reduce' | 'answers'>>,
): FaultyStore {
  const {
    random,
    scheduler,
    library: { LockUnavailableError, port },
  } = world;
  const delay = () => {
    const ms = DELAYS_MS[Math.floor(random() * DELAYS_MS.length)] ?? 0;
    world.rules.hindered(name, ms);
    return world.sleep(ms);
  };
  const drawFault = (what: string) => {
    if (world.isOver || random() >= world.mixed.storeFaults) return undefined;
    const fault = random() < 0.5 ? 'lost' : 'late';
    world.note(EVENT.fault, () => `FAULT: a ${what} is ${fault}`);
    // A lost grant takes up room until it lapses.
    world.rules.hindered(name, what === 'grant' && fault === 'lost' ? port.GRANT_CONFIRM_MS : 0);
    return fault;
  };
  const send = async <Reply>(key: string, run: () => Promise<Reply>) => {
    const before = drawFault('command');
    if (before === 'lost') throw new LockUnavailableError(key, 'the command was lost');
    if (before === 'late') await delay();
    const reply = await run();
    world.lastCommandAt.set(key, scheduler.now);
    const after = drawFault('reply');
    if (after === 'lost') throw new LockUnavailableError(key, 'the reply was lost');
    if (after === 'late') await delay();
    return reply;
  };
  const { answers } = inner;
  /** The public types leave this out. */
  const finish: typeof answers.keep | undefined = Reflect.get(answers, 'finish')?.bind(answers);
  const store: FaultyStore = {
    acquire(command) {
      const deadline = scheduler.now + command.withinMs;
      store.lastAcquire = send(command.key, async () => {
        const withinMs = deadline - scheduler.now;
        if (withinMs > 0) return inner.acquire({ ...command, withinMs });
        throw new LockUnavailableError(command.key, 'it came too late', { mayHaveRun: false, late: true });
      });
      return store.lastAcquire;
    },
    release(command) {
      const reply = send(command.key, () => inner.release(command));
      const note = () => (store.releaseEndedAt = scheduler.now);
      reply.then(note, note);
      return reply;
    },
    renew: (commands) =>
      commands.map((command) => send(command.key, async () => inner.renew([command])[0] ?? { status: 'gone' })),
    reduce: (command) => send(command.key, () => inner.reduce(command)),
    answers: {
      read: (key) => send(key, () => answers.read(key)),
      keep: (command) => send(command.key, () => answers.keep(command)),
      ...(finish && { finish: ((command) => send(command.key, () => finish(command))) as typeof finish }),
    },
    holders: (key) => inner.holders(key),
    inspect: (key) => inner.inspect(key),
    grants: (instance, listener) =>
      inner.grants((store.instance = instance), {
        granted(grant) {
          const fault = drawFault('grant');
          if (fault === 'late') void delay().then(() => listener.granted(grant));
          else if (!fault) listener.granted(grant);
        },
        opened: () => listener.opened(),
        refused: () => listener.refused(),
      }),
    // The memory store is shared with other clients.
    close: async () => (inner === world.store ? undefined : inner.close()),
  };
  return store;
}
