import { clientOf, KnownLimits } from './known-limits.mjs';

/** @typedef {import('./world/world.mjs').Node} Node */

/** What a fault may leave behind on one Redis, and for how long, according to docs/guarantees.md. */
export class Aftermath {
  /** When the latest fault ends, as far as is known, in ms of true time. */
  #endsAt = -Infinity;
  /** Every process so far, by the name of its client in Redis. @type {Map<string, Node>} */
  nodes = new Map();
  /** The processes whose client closed before it had recovered from a fault. @type {Set<Node>} */
  cutOff = new Set();

  /** @param {import('./world/world.mjs').World} world */
  constructor(world) {
    this.world = world;
    this.limits = new KnownLimits(world);
  }

  /** Whether a fault lasts, or has ended less than a poll ago. Ask often: an outage has no known end. */
  get isRecovering() {
    const { plan, scheduler, faultAt, servers, network, library } = this.world;
    const { now } = scheduler;
    if (faultAt === 0 && plan.faults.every(({ at }) => at > now)) return false;
    this.#endsAt = Math.max(
      this.#endsAt,
      faultAt,
      network.troubledUntil,
      ...servers.map(({ isUp, refusal, machine }) => (isUp && !refusal ? machine.stoppedUntil : now)),
      ...[...this.nodes.values()].map(({ machine }) => machine.stoppedUntil),
      ...[...network.lines].map(({ heldUntil }) => heldUntil),
    );
    return now < this.#endsAt + library.port.POLL_CAP_MS;
  }

  /**
   * Looks a key up in Redis. A holder may outlive its caller until its lease ends, if its process is dead, a failover
   * has brought it back, or it's a known limit. A dead waiter at the head of the queue is skipped only once there's room
   * for its share.
   *
   * @param {string} key
   */
  of(key) {
    const { servers, scheduler, ledger } = this.world;
    const server = /** @type {import('./redis/server.mjs').RedisServer} */ (servers[0]);
    const { data } = server;
    server.tick(scheduler.now);
    const { value, expiresAt = 0 } = data.entries.get(`lock:{${key}}`) ?? {};
    const fields =
      value instanceof Map
        ? [...value.keys()].map((member) => ({ member, score: Number(value.get('@until') ?? expiresAt) }))
        : [];
    const holders = (Array.isArray(value) ? value : fields).flatMap(({ member: name, score }) => {
      const [, member, token, permits = 1] = /^(.+)\/(\d+)(?:\*(\d+))?$/.exec(name) ?? [];
      if (!member || score < data.nowMs) return [];
      const isRevived = Number(token) < ledger.lostBelow && server.machine.name.endsWith("'");
      const isExcused = isRevived || this.#isDead(member) || this.limits.excusesHolder(member, Number(token), score);
      return [{ member, permits: Number(permits), isExcused }];
    });
    const head = `${data.ZRANGE(`lock:{${key}}:queue`, '0', '0')[1]}`.replace('!', '');
    const share = this.#isDead(head) && data.HGET(`lock:{${key}}:members`, head);
    const [permits = 0, limit] = share ? share.split(' ').map(Number) : [];
    return { holders, deadHead: limit ? [{ permits, limit }] : [] };
  }

  /** @param {string} member */
  #isDead(member) {
    const node = this.nodes.get(clientOf(member));
    return node !== undefined && (!node.machine.isAlive || this.cutOff.has(node));
  }
}
