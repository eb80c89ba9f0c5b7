import { FENCE } from './key-state.ts';
import { World } from './world/world.ts';
import { AimedWorld } from './aimed/aimed-world.ts';
import { heal, inject } from './faults.ts';
import { describe, Violation } from './ledger.ts';
import type { Library } from './library.ts';
import { MixedWorld } from './mixed/mixed-world.ts';
import type { Plan } from './plan.ts';
import { DeploymentWorld } from './tasks/deployment-world.ts';
import { RedlockTaskWorld } from './tasks/redlock-world.ts';
import { TaskWorld } from './tasks/task-world.ts';
import { tamperedKey } from './tampering.ts';

/** How long callers may take to finish after the faults end, in ms. It exceeds the longest wait. */
const FINISH_MS = 60_000;

/** Long enough for every lease to expire, and every timer that is allowed to outlive a client. */
const SETTLED_MS = 60_000;

/** How long a queue outlasts its last poll, in ms. See docs/internals/protocol.md. */
const QUEUE_MS = 7_500;

/** The results of payments and the records of tasks, which stay until they expire. See docs/internals/protocol.md. */
const RECORDS = /^lock:{(payment \d+}:answer|scheduler(-settings)?:[^}]+}:answer|scheduler:[^}]+:runs}:trace)$/;

interface Outcome {
  violations: Violation[];
  acquired: number;
  /** The result of each tick, if the plan has a scheduled task. */
  ticks: string[];
  /** Of the history. */
  digest: number;
  trace: string[];
}

/**
 * Plays a plan from the beginning to the end.
 *
 * @param records whether to record a trace
 */
export async function play(library: Library, plan: Plan, records?: boolean): Promise<Outcome> {
  const world = new (worldOf(plan))(library, plan, records);
  let ticks: string[] = [];
  const { scheduler, violations, ledger } = world;
  const unhandled = (error: unknown) => world.violated(new Violation('unhandled', describe(error)));
  process.on('unhandledRejection', unhandled);
  const isBroken = () => violations.length > 0;
  try {
    for (let number = 0; number < plan.clients; number++) world.startNode();
    inject(world);
    await scheduler.run(plan.ms, isBroken);
    if (world instanceof TaskWorld || world instanceof DeploymentWorld || world instanceof RedlockTaskWorld) {
      ticks = await world.settle();
    }
    if (!isBroken()) await finish(world);
    // Node reports unhandled rejections only after the microtask queue is empty.
    await new Promise((resolve) => setImmediate(resolve));
  } finally {
    process.off('unhandledRejection', unhandled);
    world.uninstall();
  }
  return { violations, ticks, acquired: ledger.acquired, digest: world.digest, trace: world.trace?.lines ?? [] };
}

function worldOf({ deployments, task, redlockTask, mixed, aimed }: Plan): typeof World {
  if (deployments) return DeploymentWorld;
  if (task) return TaskWorld;
  if (redlockTask) return RedlockTaskWorld;
  if (aimed) return AimedWorld;
  return mixed ? MixedWorld : World;
}

/** Ends the run, and checks that all callers finish and that no key or timer is left behind. */
async function finish(world: World) {
  const { scheduler, violations } = world;
  world.isOver = true;
  heal(world);
  world.trace?.add('nothing new begins, and what was broken works again');
  const all = [...world.nodes, ...world.leaving];
  const isIdle = () => violations.length > 0 || all.every(({ busy }) => busy.size === 0);
  await scheduler.run(scheduler.now + FINISH_MS, isIdle);
  for (const { busy } of all) {
    if (busy.size > 0 && violations.length === 0) {
      world.violated(new Violation('liveness', `${[...busy].join(' and ')} still wait after ${FINISH_MS} ms`));
    }
  }
  if (violations.length > 0) return;
  if (world instanceof MixedWorld) {
    // No process has crashed, so keys must be removed without waiting for expiry or for their client to close.
    await scheduler.run(scheduler.now + world.rules.stallMs);
    // The members hash of a lock that was removed behind the scripts' back is left to expire.
    const removed = world.plan.faults.filter(({ kind }) => kind === 'lock is deleted' || kind === 'lock expires');
    const lastsMs = Math.max(QUEUE_MS, ...world.plan.ttls) + 1;
    const hashOf = (pick: number) => `lock:{${tamperedKey(world.plan, pick)}}:members`;
    const expiring = new Map(removed.map(({ pick, at }) => [hashOf(pick), at + lastsMs]));
    for (const [key, until] of world.abandonedKeys()) expiring.set(key, Math.max(until, expiring.get(key) ?? 0));
    checkNoKeys(world, expiring);
  }
  world.isClosing = true;
  let closed = 0;
  for (const node of all) {
    world.on(node.machine, () => void world.closeNode(node).then(() => closed++));
  }
  await scheduler.run(scheduler.now + SETTLED_MS);
  if (closed < all.length) world.violated(new Violation('liveness', `${all.length - closed} clients don't close`));
  checkNoKeys(world);
  await closeStore(world);
  const [timer, ...others] = scheduler.pending;
  if (timer) {
    const what = `${timer.machine.name} still has a timer of ${timer.ms} ms: ${timer.callback.toString()}`;
    world.violated(new Violation('left behind', `${what}${others.length > 0 ? `, and ${others.length} more` : ''}`));
  }
}

/** @param expiring until when some keys may remain, in ms of true time */
function checkNoKeys(world: World, expiring: Map<string, number> = new Map()) {
  const { scheduler, store, home } = world;
  for (const { machine, data } of world.servers.map((server) => (server.tick(scheduler.now), server))) {
    const mayRemain = (key: string) => RECORDS.test(key) || scheduler.now + data.PTTL(key) <= (expiring.get(key) ?? 0);
    const left = data.keys().filter((key) => key !== FENCE && !(mayRemain(key) && data.PTTL(key) >= 0));
    if (left.length > 0) world.violated(new Violation('left behind', `${left.join(', ')} on ${machine.name}`));
  }
  if (!home) return;
  const { holds, shares, queues } = store as any;
  const queued = [...queues.queues.keys(), ...shares.queues.queues.keys()];
  const isOverdue = (key: string) => scheduler.now > (expiring.get(`lock:{${key}}:queue`) ?? 0);
  const keys = scheduler.as(home, () => [...holds.keys(), ...shares.keys(), ...queued.filter(isOverdue)]);
  if (keys.length > 0) world.violated(new Violation('left behind', `${keys.join(', ')} in memory`));
}

/** Closes the memory store, which no client owns. */
async function closeStore(world: World) {
  const { scheduler, store, home } = world;
  if (!store || !home) return;
  world.on(home, () => void store.close());
  await scheduler.run(scheduler.now + 1);
}
