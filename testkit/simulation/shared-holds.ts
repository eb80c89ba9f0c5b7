import type { LockHandle } from 'nestjs-redis-lock';
import type { Caller } from './callers.ts';
import { ALONE, ENTERED, Violation } from './ledger.ts';
import { EVENT } from './events.ts';
import { shutDown } from './faults.ts';
import type { Request } from './operations.ts';

/** A caller's entry into a shared hold; times are in its `steps`. */
interface Entry {
  askedAt: number;
  /** Infinity until the caller knows that it's in. */
  enteredAt: number;
}

interface SharedHold {
  ttl: number;
  entries: Entry[];
  /** Orders the entries, since in memory several can happen at the same instant. */
  steps: number;
}

/** Acquires a lock and lets other processes join it. */
export async function share(caller: Caller, { key, ttl, options }: Request) {
  await enter(caller, { ttl, entries: [], steps: 0 }, caller.client.acquire(key, options));
}

/** Works in a shared hold. A guest may invite guests of its own. */
async function enter(caller: Caller, shared: SharedHold, entering: Promise<LockHandle>) {
  const { world } = caller;
  const isGuest = shared.entries.length > 0;
  const entry = { askedAt: ++shared.steps, enteredAt: Infinity };
  shared.entries.push(entry);
  const lock = await entering;
  entry.enteredAt = ++shared.steps;
  let keeps = false;
  await caller.criticalSection(lock, isGuest ? ENTERED : ALONE, async () => {
    // There may be no node to invite: all can exit before the next one starts.
    if (lock.held && world.nodes.length > 0 && (!isGuest || caller.random() < 0.3)) {
      keeps = caller.random() < 0.5;
      const text = lock.serialize(keeps ? { keep: 200 } : {});
      for (let count = caller.any([1, 1, 2]); count > 0; count--) invite(caller, shared, text);
    }
    await world.sleep(caller.random() * caller.any([3, 3, 15]));
  });
  await (keeps ? releaseWithKeep(caller, lock, entry, shared) : lock.release());
}

function invite(caller: Caller, shared: SharedHold, text: string) {
  const { world, name } = caller;
  const delay = caller.random() < 0.2 ? caller.random() * 20 : 0;
  world.visit(caller.any(world.nodes), `a guest of ${name}`, async (guest) => {
    if (delay > 0) await world.sleep(delay);
    const joining = guest.client.join(text, { ttl: shared.ttl });
    if (world.plan.aimed && !world.isOver && guest.random() < 0.05) shutDown(world, guest.node);
    await enter(guest, shared, joining);
  });
}

/** Releases the lock, and checks that `keep` applies if and only if nobody joined after the caller entered. */
async function releaseWithKeep({ world, name }: Caller, lock: LockHandle, own: Entry, { entries }: SharedHold) {
  const { scheduler, ledger } = world;
  const { key, fencingToken, remaining } = lock;
  const heldUntil = scheduler.now + remaining;
  const hasJoined = entries.some(
    (other) => other !== own && other.askedAt > own.enteredAt && other.enteredAt < Infinity,
  );
  const outcome = await lock.release();
  world.note(EVENT.keep, () => `${name} releases "${key}" with keep: ${outcome}`);
  if (ledger.mayBeLost(key, fencingToken) || scheduler.now >= heldUntil) return;
  const mayHaveJoined = entries.some((other) => other !== own && other.enteredAt > own.askedAt);
  if (outcome === 'kept' && hasJoined) {
    world.violated(new Violation('keep', `${name} keeps "${key}" locked, although somebody has joined`));
  } else if (outcome === 'released' && !mayHaveJoined) {
    world.violated(new Violation('keep', `${name} doesn't keep "${key}" locked, although nobody has joined`));
  }
}
