import { EVENT } from '../events.ts';
import { linesOf, restart, shutDown } from '../faults.ts';
import type { RedisServer } from '../redis/server.ts';
import type { Line } from '../world/network.ts';
import type { Node } from '../world/world.ts';
import type { AimedWorld as World } from './aimed-world.ts';
import type { Aim, Volley } from './plan.ts';

interface Target {
  world: World;
  node: Node;
  key: string;
  servers: RedisServer[];
  /** From the node to those servers. */
  lines: Line[];
  /** In ms of true time. */
  until: number;
}

/** A call that a volley follows. */
interface Call {
  line: Line;
  key: string;
  /** Those that are still to come. */
  aims: Aim[];
  /** How many messages have matched the next one. */
  seen: number;
  /** In ms of true time. */
  until: number;
}

/** How long a volley follows its call after a fault has ended, in ms. It exceeds the longest backoff. */
const FOLLOWS_MS = 2_000;

const FAULTS: Record<Aim['kind'], (target: Target) => unknown> = {
  stall: ({ lines, until }) => lines.forEach((line) => (line.heldUntil = until)),
  'late replies': ({ lines, until }) => lines.forEach((line) => line.holdReplies(until)),
  'lost messages': ({ lines, until }) => lines.forEach((line) => (line.deafUntil = until)),
  abort: ({ node }) => queueMicrotask(() => node.waits?.abort()),
  cut: ({ lines }) => lines.forEach((line) => line.cut()),
  stop: ({ node, until }) => (node.machine.stoppedUntil = until),
  'server stops': ({ servers, until }) =>
    servers.forEach(({ machine }) => (machine.stoppedUntil = Math.max(machine.stoppedUntil, until))),
  'server restarts': ({ world, servers, until }) =>
    servers.forEach((server) => restart(world, server, until - world.scheduler.now)),
  'server forgets scripts': ({ servers }) => servers.forEach(({ scripts }) => scripts.clear()),
  replace: ({ world, node }) => shutDown(world, node),
  force: ({ world, key }) => world.force(key),
};

/**
 * Sets off the plan's volleys. The first fault of a volley picks the call. The others follow what that process sends
 * about the same key to the same server, because a call can change its member.
 */
export class AimedFaults {
  world: World;
  volleys;
  #calls: Call[] = [];

  constructor(world: World, volleys: Volley[]) {
    this.world = world;
    this.volleys = [...volleys];
  }

  see(on: Aim['on'], line: Line, script: string, args: readonly unknown[]) {
    const { volleys, world } = this;
    const { now } = world.scheduler;
    if (world.isOver) return;
    const matches = (aim: Aim | undefined) => aim?.on === on && script.endsWith(aim.script);
    // A volley that still waits when the next is due is dropped, or they would pile up.
    const due = volleys.findLastIndex(({ at }) => at <= now);
    if (matches(volleys[due]?.aims[0])) {
      const aims = [...(volleys.splice(0, due + 1).at(-1)?.aims ?? [])];
      this.#calls.push({ line, key: String(args[2]), aims, seen: Infinity, until: Infinity });
    }
    this.#calls = this.#calls.filter(({ until }) => now < until);
    for (const call of this.#calls) {
      const {
        line: { machine, server },
        key,
        aims,
      } = call;
      if (line.machine !== machine || line.server !== server || !args.includes(key) || !matches(aims[0])) continue;
      for (call.seen++; aims[0] && call.seen >= aims[0].nth; call.seen = 0) {
        call.until = now + aims[0].ms + FOLLOWS_MS;
        this.#hit(aims[0], line, key, `the ${on} of ${script} ${key}`);
        aims.shift();
      }
    }
  }

  #hit({ kind, reach, ms }: Aim, { machine, server }: Line, redisKey: string, message: string) {
    const { world } = this;
    const node = [...world.nodes, ...world.leaving].find((each) => each.machine === machine);
    if (!node) return;
    const servers = [...new Set([server, ...world.servers])].slice(0, Math.ceil(reach * world.servers.length));
    const lines = linesOf(world, node).filter((line) => servers.includes(line.server));
    const [, key = 'a'] = /^lock:{(\w+)}$/.exec(redisKey) ?? [];
    const until = world.scheduler.now + ms;
    if (kind === 'lost messages') world.faultAt = Math.max(world.faultAt, world.scheduler.now);
    else if (kind !== 'replace' && kind !== 'force' && kind !== 'abort') {
      world.faultAt = Math.max(world.faultAt, until);
      world.ledger.hinderedUntil = Math.max(world.ledger.hinderedUntil, until);
      for (const each of servers) world.network.trouble(each, ms);
    }
    world.note(
      EVENT.fault,
      () => `FAULT: ${kind} (${ms} ms, ${servers.length} servers) at ${node.name}, on ${message}`,
    );
    FAULTS[kind]({ world, node, key, servers, lines, until });
  }
}
