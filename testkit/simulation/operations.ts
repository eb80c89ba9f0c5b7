import type { LockHandle } from 'nestjs-redis-lock';
import { ALONE, ENTERED, handleLeasedAt, isStillOurs, Violation, type Section } from './ledger.ts';
import { listen } from './aimed/listeners.ts';
import type { Caller } from './callers.ts';
import { share } from './shared-holds.ts';
import { coalesce } from './shared-runs.ts';
import { survive } from './interruption.ts';
import { EVENT } from './events.ts';
import type { Operation } from './plan.ts';

/** What a caller asks for. */
export interface Request {
  key: string;
  ttl: number;
  options: { ttl: number; wait: number };
}

export const PERMITS = 3;
/** The total permits of a read/write lock. A reader takes one, and a writer takes all. */
export const READERS = 1_000;

/** The longest round trip on a fast network, in ms. */
const ROUND_TRIP_MS = 2;

/** The operations that callers perform. Each may reject. */
export const OPERATIONS: Record<Operation, (caller: Caller, request: Request) => Promise<void>> = {
  plain: (caller, { key, options }) => caller.client.run(key, (lock) => caller.criticalSection(lock), options),
  fair: (caller, { key, options }) => caller.hold(caller.client.acquire(key, { ...options, fair: true })),
  nested: (caller, { key, options }) => {
    // The ledger lets nested calls overlap with the call around them. Among themselves, they must take turns.
    let [running, token] = [0, 0];
    const work = async (lock: LockHandle) => {
      if (running++ > 0 && lock.fencingToken === token)
        caller.world.violated(new Violation('overlap', `two nested calls of ${caller.name} have "${key}" at once`));
      token = lock.fencingToken;
      await caller.criticalSection(lock, ENTERED).finally(() => running--);
    };
    const again = async () => caller.client.run(key, work, options);
    const inside = async () => (caller.random() < 0.5 ? again() : Promise.all([again(), again()]));
    return caller.client.run(key, async (lock) => caller.criticalSection(lock, ALONE, inside), options);
  },
  join: share,
  several: (caller, { options }) =>
    caller.random() < 0.3
      ? fanOut(caller, options)
      : caller.hold(caller.client.acquire(caller.random() < 0.5 ? ['a', 'b'] : ['b', 'a'], options)),
  abort: (caller, { key, options }) => {
    if (caller.random() < 0.7) return caller.hold(caller.client.acquire(key, options));
    const controller = new AbortController();
    void caller.world.sleep(caller.random() * 30).then(() => controller.abort());
    return caller.hold(caller.client.acquire(key, { ...options, signal: controller.signal }));
  },
  once: (caller, { key, ttl }) => caller.hold(caller.client.tryAcquire(key, { ttl })),
  long: (caller, { key, ttl, options }) => {
    const work = async () => caller.world.sleep(caller.random() * 2 * ttl);
    return caller.hold(caller.client.acquire(key, options), ALONE, work);
  },
  fixed: (caller, { key, ttl, options }) => {
    const work = async () => caller.world.sleep(caller.random() < 0.1 ? caller.random() * 1.2 * ttl : 1);
    return caller.hold(caller.client.acquire(key, { ...options, renew: false }), ALONE, work);
  },
  minHold: holdAtLeast,
  semaphore: (caller, { options }) => {
    const take = caller.random() < 0.2 ? 2 : 1;
    const pool = caller.client.semaphore('pool', { permits: PERMITS });
    return caller.hold(pool.acquire({ ...options, take }), { permits: take, limit: PERMITS });
  },
  'read/write': (caller, { options }) => {
    const { read, write } = caller.client.readWrite('doc');
    if (caller.random() < 0.3) return caller.hold(write.acquire(options), { permits: READERS, limit: READERS });
    // Some reads last so long that other readers come and go, and messages about all of them arrive meanwhile.
    const work = caller.random() < 0.03 ? async () => caller.world.sleep(caller.random() * 2_000) : undefined;
    return caller.hold(read.acquire(options), { permits: 1, limit: READERS }, work);
  },
  elect,
  idempotent: pay,
  'slow payment': (caller, request) => pay(caller, request, async () => caller.world.sleep(caller.random() * 300)),
  coalesce,
  interruption: survive,
  listen,
  'fixed list': (caller, { options }) =>
    caller.hold(caller.client.acquire(['a', 'b'], { ...options, renew: false, wait: caller.any([0, options.wait]) })),
  downgrade,
  batch,
};

/**
 * Starts several calls at once, on a lock of any type. Some start nested calls without awaiting them. Those may
 * re-enter only a read lock, except on odd seeds, where they have `reentrant: true` and may outlive their outer call.
 */
async function batch(caller: Caller, { options }: Request) {
  const { world, client, node } = caller;
  if (node.waits?.signal.aborted !== false) node.waits = new AbortController();
  const limit = world.plan.aimed?.permits ?? 1;
  const permits = caller.any([1, 1, 1, limit === READERS ? limit : Math.min(limit, 2), limit]);
  const mode = permits > 1 ? ('write' as const) : ('read' as const);
  const type = limit === READERS ? { mode } : limit > 1 && { permits: limit, take: permits };
  const settings = {
    ...options,
    ...type,
    wait: caller.any([options.wait, 30_000]),
    fair: caller.random() < 0.2 && world.plan.topology !== 'redlock',
    signal: node.waits.signal,
    ...(world.plan.seed % 2 === 1 && { reentrant: true }),
  };
  const mayEnter = settings.reentrant ?? (limit === READERS && mode === 'read');
  const calls: Promise<boolean>[] = [];
  /** When each outer call, or after it a nested one, last ended. */
  const endedAt = new Map<LockHandle | undefined, number>();
  const start = (outer?: LockHandle) => {
    // A nested call that outlives its outer call asks Redis only at its turn, which may leave no time for a reply.
    const excuse = (error: Error & { premature?: boolean }) => {
      if (!error.premature || world.scheduler.now - (endedAt.get(outer) ?? -Infinity) > ROUND_TRIP_MS) throw error;
    };
    const work = async (lock: LockHandle) => {
      if (!outer && !world.isOver && caller.random() < 0.1) start(lock);
      const isEntered = mayEnter && lock.fencingToken === outer?.fencingToken;
      await caller.criticalSection(lock, { permits: isEntered ? 0 : permits, limit, isEntered });
      if (!outer || endedAt.has(outer)) endedAt.set(outer ?? lock, world.scheduler.now);
    };
    for (let left = caller.any([1, 1, 3, 10]); left > 0; left--)
      calls.push(caller.do(async () => client.run('a', work, settings).catch(excuse)));
  };
  start();
  for (const call of calls) await call;
}

/** Writes, and goes on as a reader even if the downgrade fails. */
async function downgrade(caller: Caller, { options }: Request) {
  const lock = await caller.client.readWrite('doc').write.acquire(options);
  await caller.criticalSection(lock, { permits: READERS, limit: READERS });
  await caller.do(async () => lock.downgrade());
  if (lock.held) await caller.criticalSection(lock, { permits: 1, limit: READERS, isEntered: true });
  await lock.release();
}

/** Asks for separate locks at once, so that their commands are batched. */
async function fanOut(caller: Caller, options: Request['options']) {
  const keys = ['c', 'd', 'e', 'f', 'g'].filter(() => caller.random() < 0.7);
  await Promise.all(keys.map(async (key) => caller.do(async () => caller.hold(caller.client.acquire(key, options)))));
}

/** Keeps the key locked after the work, with `minHold`. */
async function holdAtLeast(caller: Caller, { key, options }: Request) {
  const minHold = 1 + Math.floor(caller.random() * 60);
  const askedAt = caller.world.scheduler.now;
  const lock = await caller.client.acquire(key, { ...options, minHold });
  const { fencingToken } = lock;
  // The attempt that got the lock may have been sent for an earlier caller.
  const beganAt = Math.min(askedAt, handleLeasedAt(caller.node.machine, lock));
  await caller.criticalSection(lock);
  const isKept = (await lock.release()) === 'kept';
  const { ledger, servers, plan } = caller.world;
  // The token equals the acquisition time, unless the clock was stepped or several servers had to agree on the token.
  const isTime = servers.length === 1 && servers[0]?.steppedMs === 0 && plan.aheadMs === 0;
  if (!isKept || ledger.mayBeLost(key, fencingToken)) return;
  if (isTime) ledger.startCooldown(key, Math.floor(fencingToken / 1_000) + minHold);
  // Each Redlock server compares the token with its own clock, so one that is ahead shortens the cooldown.
  else if (plan.topology !== 'redlock' || plan.clockError === 0) ledger.keepClosed(key, beganAt + minHold);
}

/** Takes part in a leader election for a while. */
async function elect({ client, world, name, random, node: { machine } }: Caller, { ttl }: Request) {
  let term: Section | undefined;
  const election = client.elect('leader', {
    ttl,
    onElected: (leadership) => {
      const { fencingToken: token } = leadership;
      world.note(token, () => `${name} leads, token ${token}`);
      const lock = Reflect.get(leadership, 'lock');
      const isHeld = () => isStillOurs(lock);
      const leasedAt = () => handleLeasedAt(machine, lock);
      term = world.ledger.enter({ key: 'leader', who: name, machine, token, ...ALONE, isHeld, leasedAt });
    },
    onRevoked: () => {
      world.note(EVENT.endOfTerm, () => `${name} leads no more`);
      if (term) world.ledger.leave(term);
    },
  });
  await world.sleep(random() * 300);
  if (random() < 0.3) await election.resign();
  await election.stop();
}

/** Makes an idempotent payment, and checks that it runs only once. */
async function pay(caller: Caller, { options }: Request, charge?: () => Promise<void>) {
  const { world, name } = caller;
  const payment = world.payments.next(caller.random());
  const { key } = payment;
  let isMine = false;
  const call = { isSettled: false };
  const work = async (lock: LockHandle) => {
    isMine = true;
    // A fault excuses a second run only if it took the result, or the lock under which the caller looked for that.
    const hasSurvived = () =>
      world.servers.some(({ data }) => data.EXISTS(`lock:{${key}}:answer`)) &&
      !world.ledger.mayBeLost(key, lock.fencingToken, handleLeasedAt(world.machine, lock));
    if (payment.mayBeLost ? hasSurvived() : payment.isStored) {
      world.violated(new Violation('twice', `${name} does ${key} again, although its result was stored`));
    }
    if (!payment.mayBeLost && isStillOurs(lock)) payment.forgotten?.(`${name} does ${key} again`);
    await caller.criticalSection(lock, ALONE, charge);
    payment.forgotten = world.recovery.finished(name, lock, call);
    return payment.done(name);
  };
  const result = await caller.client.idempotent(key, work, options).finally(() => (call.isSettled = true));
  if (isMine) return;
  payment.isStored = true;
  world.note(EVENT.replay, () => `${name} hears what was answered for ${key}`);
  if (!payment.results.has(String(result))) {
    world.violated(new Violation('twice', `${name} hears ${String(result)} of ${key}, which nobody answered`));
  }
}
