import { holdersOn, shareOn, waitersOn } from './key-state.mjs';
import { clientOf, KnownLimits } from './known-limits.mjs';

/**
 * @typedef {import('./world/world.mjs').Node} Node
 * @typedef {import('./redis/server.mjs').RedisServer} Server
 */

/** What a fault may leave behind, and for how long, according to docs/guarantees.md. */
export class Aftermath {
  /** When the latest fault of each server ends, as far as is known, in ms of true time. @type {number[]} */
  #endsAt = [];
  /** Every process so far, by the name of its client in Redis. @type {Map<string, Node>} */
  nodes = new Map();
  /** The processes whose client closed before every server had recovered from a fault. @type {Set<Node>} */
  cutOff = new Set();

  /** @param {import('./world/world.mjs').World} world */
  constructor(world) {
    this.world = world;
    this.limits = new KnownLimits(world);
  }

  /** The servers that every process has been able to use for a poll. Ask often: an outage has no known end. */
  get healthy() {
    const { plan, scheduler, servers, network, library } = this.world;
    const { now } = scheduler;
    const forAll = [
      plan.faults.findLast(({ at }) => at <= now)?.at ?? 0,
      ...[...this.nodes.values()].map(({ machine }) => machine.stoppedUntil),
    ];
    return servers.filter((server, index) => {
      const endsAt = (this.#endsAt[index] = Math.max(
        this.#endsAt[index] ?? 0,
        ...forAll,
        server.isUp && !server.refusal ? server.machine.stoppedUntil : now,
        network.troubledUntil.get(server) ?? 0,
        ...[...network.lines].filter((line) => line.server === server).map(({ heldUntil }) => heldUntil),
      ));
      return endsAt === 0 || now >= endsAt + library.port.POLL_CAP_MS;
    });
  }

  /** Whether no majority of the servers is healthy. */
  get isRecovering() {
    return this.healthy.length < this.world.servers.length / 2;
  }

  /** Whether any server isn't. */
  get isDegraded() {
    return this.healthy.length < this.world.servers.length;
  }

  /**
   * The holders on a server. One may outlive its caller until its lease ends, if its process is dead, or it's a known
   * limit.
   *
   * @param {Server} server
   */
  holdersOn(server) {
    server.tick(this.world.scheduler.now);
    return holdersOn(server).map((holder) => ({
      ...holder,
      isExcused: this.#isDead(holder.member) || this.limits.excusesHolder(server, holder),
    }));
  }

  /** The share of a dead waiter at the head of the queue, which is skipped only once there's room. @param {Server} server */
  deadHeadOn(server) {
    const [head = ''] = waitersOn(server);
    return this.#isDead(head) || this.limits.excusesEntry(server, head) ? shareOn(server, head) : undefined;
  }

  /** @param {string} member */
  #isDead(member) {
    const node = this.nodes.get(clientOf(member));
    return node !== undefined && (!node.machine.isAlive || this.cutOff.has(node));
  }
}
