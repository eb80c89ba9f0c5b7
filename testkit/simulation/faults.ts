import { RedisServer } from './redis/server.ts';
import { tamper } from './tampering.ts';
import { PHASE } from './world/scheduler.ts';
import { EVENT } from './events.ts';
import type { Fault } from './plan.ts';
import type { Node, World } from './world/world.ts';

/** Injects a fault and returns its description. */
type Inject = (world: World, fault: Fault) => string;

/** The maximum duration or clock step of each fault, in ms. */
export const LONGEST = {
  stop: 4_000,
  suspend: 8_000,
  stall: 2_500,
  stallOne: 8_000,
  serverStop: 2_500,
  serverDown: 1_500,
  refusal: 12_000,
  lag: 500,
  clock: 5_000,
};

/** The longest delay before a dead node is replaced, in ms. */
const AWAY_MS = 2_000;

const FAULTS: Record<Fault['kind'], Inject> = {
  stop(world, { pick, share }) {
    const { machine } = nodeOf(world, pick);
    if (machine.stoppedUntil > world.scheduler.now) return `${machine.name} is stopped already`;
    machine.stoppedUntil = world.scheduler.now + share * LONGEST.stop;
    return `${machine.name} stops for ${ms(share * LONGEST.stop)}`;
  },
  suspend(world, { pick, share }) {
    const { machine } = nodeOf(world, pick);
    if (machine.stoppedUntil > world.scheduler.now) return `${machine.name} is stopped already`;
    machine.suspend(world.scheduler.now, share * LONGEST.suspend);
    return `${machine.name} is suspended for ${ms(share * LONGEST.suspend)}, and its monotonic clock with it`;
  },
  crash(world, { pick, share }) {
    const node = nodeOf(world, pick);
    const { machine } = node;
    machine.isAlive = false;
    world.ledger.forget(machine);
    // A machine that loses power doesn't close its connections.
    const isNoticed = share < 0.7;
    for (const line of linesOf(world, node)) line.die(isNoticed);
    world.nodes.splice(world.nodes.indexOf(node), 1);
    later(world, share * AWAY_MS, () => world.startNode());
    return `${machine.name} crashes${isNoticed ? '' : ', and its connections seem to be open'}`;
  },
  replace: (world, { pick }) => shutDown(world, nodeOf(world, pick)),
  deployment(world, { share }) {
    const awayMs = share * longAbsence(world);
    for (const node of world.nodes.splice(0)) {
      world.leaving.push(node);
      world.on(node.machine, () => void world.closeNode(node));
      later(world, awayMs + world.random() * AWAY_MS, () => world.startNode());
    }
    return `all clients shut down, and new ones start in ${ms(awayMs)}`;
  },
  outage: (world, { pick, share }) => restart(world, serverOf(world, pick), share * longAbsence(world)),
  cut(world, { pick, share }) {
    const node = nodeOf(world, pick);
    const lines = linesOf(world, node).filter((_, index) => share < 0.5 || index === Math.floor(share * 7) % 2);
    for (const line of lines) line.cut();
    return `${lines.length} connections of ${node.machine.name} break`;
  },
  stall(world, { pick, share }) {
    const node = nodeOf(world, pick);
    const until = world.scheduler.now + share * LONGEST.stall;
    for (const line of linesOf(world, node)) line.heldUntil = until;
    return `nothing reaches or leaves ${node.machine.name} for ${ms(share * LONGEST.stall)}`;
  },
  // Usually stalls the last connection, the inbox. The client only listens there, so it doesn't notice the stall.
  'stall one'(world, { pick, share }) {
    const node = nodeOf(world, pick);
    const lines = linesOf(world, node);
    const line = (pick * 10) % 1 < 0.7 ? lines.at(-1) : lines[0];
    if (line) line.heldUntil = world.scheduler.now + share * LONGEST.stallOne;
    return `one connection of ${node.machine.name} stalls for ${ms(share * LONGEST.stallOne)}`;
  },
  'set clock'(world, { pick, share }) {
    const { machine } = nodeOf(world, pick);
    const byMs = (2 * share - 1) * LONGEST.clock;
    machine.wallMs += byMs;
    return `the wall clock of ${machine.name} is set by ${ms(byMs)}`;
  },
  'server stops'(world, { pick, share }) {
    const server = serverOf(world, pick);
    server.machine.stoppedUntil = world.scheduler.now + share * LONGEST.serverStop;
    return `${server.machine.name} stops for ${ms(share * LONGEST.serverStop)}`;
  },
  'server restarts': (world, { pick, share }) => restart(world, serverOf(world, pick), share * LONGEST.serverDown),
  'server dies'(world, { pick }) {
    const server = serverOf(world, pick);
    goDown(world, server);
    return `${server.machine.name} goes down for good`;
  },
  'server refuses'(world, { pick, share, refusal }) {
    const server = serverOf(world, pick);
    if (server.refusal) return `${server.machine.name} refuses writes already`;
    server.refusal = refusal;
    const forMs = share * LONGEST.refusal;
    world.ledger.hinderedUntil = Math.max(world.ledger.hinderedUntil, world.scheduler.now + forMs);
    later(world, forMs, () => {
      server.refusal = undefined;
      world.recovery.refusalEnded();
    });
    return `${server.machine.name} refuses writes with ${refusal} for ${ms(forMs)}`;
  },
  'server forgets scripts'(world, { pick }) {
    const server = serverOf(world, pick);
    server.scripts.clear();
    return `${server.machine.name} forgets its scripts`;
  },
  'server clock is set'(world, { pick, share }) {
    const server = serverOf(world, pick);
    const byMs = (2 * share - 1) * LONGEST.clock;
    server.steppedMs += byMs;
    // A forward step makes leases expire early.
    if (byMs > 0) world.allowLoss(server);
    // After a backward step, tokens no longer show whether a cooldown has ended.
    else world.ledger.forgetCooldowns();
    return `the clock of ${server.machine.name} is set by ${ms(byMs)}`;
  },
  'lock is deleted': tamper,
  'lock expires': tamper,
  'queue is deleted': tamper,
  failover(world, { pick, share }) {
    const old = serverOf(world, pick);
    if (world.isFailingOver) return `${old.machine.name} is failing already`;
    world.isFailingOver = true;
    const next = new RedisServer(world.newMachine(`${old.machine.name}'`));
    next.data = old.data.clone(next);
    next.isUp = false;
    later(world, share * LONGEST.lag, () => {
      // The two servers' clocks must differ by less than the failover takes, or tokens might not increase.
      next.machine.wallMs = old.machine.wallMs + old.steppedMs;
      next.machine.rate = old.machine.rate;
      goDown(world, old);
      world.freeKeys.aftermath.limits.failOver(old, next);
      world.servers[world.servers.indexOf(old)] = next;
      later(world, 50 + share * LONGEST.serverDown, () => {
        next.isUp = true;
        world.isFailingOver = false;
        world.allowLoss(next);
        world.trace?.add(`${next.machine.name} takes over`);
      });
    });
    return `${old.machine.name} fails in ${ms(share * LONGEST.lag)}; its replica has what is there now`;
  },
};

export function inject(world: World) {
  for (const fault of world.plan.faults) {
    later(world, fault.at, () => {
      if (world.isOver || world.nodes.length === 0) return;
      world.faultAt = Math.max(world.faultAt, world.scheduler.now);
      const what = FAULTS[fault.kind](world, fault);
      world.note(EVENT.fault, () => `FAULT: ${what}`);
    });
  }
}

/** Ends the network's delays and stalls. */
export function heal(world: World) {
  world.network.slow = { share: 0, ms: 0 };
  world.network.lateGrants = 0;
  for (const line of world.network.lines) line.heldUntil = 0;
}

export function later({ scheduler, environment }: World, delayMs: number, callback: () => void) {
  scheduler.schedule(environment, PHASE.arrival, scheduler.now + delayMs, callback);
}

/** How long a deployment or an outage takes at most, in ms: several ticks. */
function longAbsence({ plan }: World) {
  return 3 * (plan.task?.period ?? AWAY_MS);
}

/** Closes a process's client, and starts another process. */
export function shutDown(world: World, node: Node) {
  if (!world.nodes.includes(node)) return `${node.name} is shutting down already`;
  world.nodes.splice(world.nodes.indexOf(node), 1);
  world.leaving.push(node);
  world.startNode();
  world.on(node.machine, () => void world.closeNode(node));
  return `${node.name} shuts down`;
}

export function restart(world: World, server: RedisServer, downMs: number) {
  if (!server.isUp) return `${server.machine.name} is down already`;
  goDown(world, server);
  server.scripts.clear();
  later(world, downMs, () => (server.isUp = true));
  return `${server.machine.name} goes down for ${ms(downMs)}, and keeps its data`;
}

function goDown(world: World, server: RedisServer) {
  server.isUp = false;
  server.channels.clear();
  for (const line of world.network.lines) if (line.server === server) line.cut();
}

function nodeOf({ nodes }: World, pick: number): Node {
  return nodes[Math.floor(pick * nodes.length)] as Node;
}

function serverOf({ servers }: World, pick: number): RedisServer {
  return servers[Math.floor(pick * servers.length)] as RedisServer;
}

export function linesOf({ network }: World, { machine }: Node) {
  return [...network.lines].filter((line) => line.machine === machine);
}

function ms(duration: number) {
  return `${duration.toFixed(0)} ms`;
}
