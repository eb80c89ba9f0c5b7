import { clientOf, holdersOn, shareOn, waitersOn } from './key-state.ts';
import { KnownLimits } from './known-limits.ts';
import type { RedisServer as Server } from './redis/server.ts';
import type { Node, World } from './world/world.ts';

/** What a fault may leave behind, and for how long, according to docs/guarantees.md. */
export class Aftermath {
  /** When the latest fault of each server ends, as far as is known, in ms of true time. */
  #endsAt: number[] = [];
  /** Every process so far, by the name of its client in Redis. */
  nodes = new Map<string, Node>();
  world: World;
  limits: KnownLimits;
  /** For each process that has closed its client, the servers that it couldn't use then, by index. */
  #cutOff = new Map<Node, boolean[]>();

  constructor(world: World) {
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

  closed(node: Node) {
    // Without a majority, Redlock sends no release at all.
    const usable = this.isRecovering ? [] : this.healthy;
    this.#cutOff.set(
      node,
      this.world.servers.map((server) => !usable.includes(server)),
    );
  }

  /**
   * The holders on a server. One may outlive its caller if its process is dead, or it's a known limit, but not for longer
   * than its last lease or its grant lasts.
   */
  holdersOn(server: Server) {
    server.tick(this.world.scheduler.now);
    return holdersOn(server).map((holder) => {
      const isDead = this.#isDead(server, holder.member) && !this.limits.mustSkip(holder.member);
      const hasCause = isDead || this.limits.excusesHolder(server, holder);
      return { ...holder, isExcused: hasCause && holder.expiresAt <= this.limits.leaseEndOf(server, holder.member) };
    });
  }

  /** The share of a dead waiter at the head of the queue, which is skipped only once there's room. */
  deadHeadOn(server: Server) {
    const [head = ''] = waitersOn(server);
    return this.#isDead(server, head) || this.limits.excusesEntry(server, head) ? shareOn(server, head) : undefined;
  }

  #isDead(server: Server, member: string) {
    const node = this.nodes.get(clientOf(member));
    if (!node) return false;
    return !node.machine.isAlive || this.#cutOff.get(node)?.[this.world.servers.indexOf(server)] === true;
  }
}
