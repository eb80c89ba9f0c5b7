/**
 * @typedef {object} LostGrant
 * @property {string} member
 * @property {number} token
 * @property {number} at in ms of true time
 * @property {boolean} isPassedOver whether its process has since asked for another of its waiters
 */

/** The client of a member. @param {string} member */
export const clientOf = (member) => member.replace(/#\d+$/, '');

/** Recognizes the two slow recoveries that docs/guarantees.md admits to. It assumes one Redis and one key. */
export class KnownLimits {
  /** @type {LostGrant[]} */
  #lostGrants = [];
  /** The members whose release has run. @type {Set<string>} */
  #released = new Set();
  /** When the lease that a stale attempt asked for ends, in ms of the server's clock. @type {Map<string, number>} */
  #staleUntil = new Map();

  /** @param {import('./world/world.mjs').World} world */
  constructor(world) {
    this.world = world;
  }

  /** A published message is lost. @param {string} message */
  lose(message) {
    const [, token, member] = /^(\d+)(?:\*\d+)? (\S+) /.exec(message) ?? [];
    const at = this.world.scheduler.now;
    if (member) this.#lostGrants.push({ member, token: Number(token), at, isPassedOver: false });
  }

  /**
   * A script is about to run.
   *
   * @param {import('./world/network.mjs').Line} line
   * @param {string} script
   * @param {readonly unknown[]} args
   */
  see({ isOpen, server }, script, args) {
    for (const [name = '', member = '', leaseMs, notAfterUs] of callsOf(script, args)) {
      if (name.endsWith('release')) {
        this.#released.add(member);
        this.#staleUntil.delete(member);
      }
      if (!name.endsWith('acquire')) continue;
      for (const grant of this.#recentGrants())
        grant.isPassedOver ||= grant.member !== member && clientOf(grant.member) === clientOf(member);
      if (isOpen || !this.#released.has(member)) continue;
      server.tick(this.world.scheduler.now);
      const { nowUs, nowMs } = server.data;
      if (nowUs <= Number(notAfterUs)) this.#staleUntil.set(member, nowMs + Number(leaseMs));
    }
  }

  /**
   * Whether a holder may have no caller.
   *
   * @param {string} member
   * @param {number} token
   * @param {number} expiresAt in ms of the server's clock
   */
  excusesHolder(member, token, expiresAt) {
    return (
      expiresAt <= (this.#staleUntil.get(member) ?? 0) ||
      this.#recentGrants().some((grant) => grant.isPassedOver && grant.member === member && grant.token === token)
    );
  }

  /** Whether a client's waiters may be out of the queue, from which a lapsed grant drops them. @param {string} client */
  excusesWaiters(client) {
    return this.#recentGrants().some(({ member, isPassedOver }) => isPassedOver && clientOf(member) === client);
  }

  /** The lost grants that haven't lapsed yet, or did less than a poll ago. */
  #recentGrants() {
    const { scheduler, library } = this.world;
    const since = scheduler.now - library.port.GRANT_CONFIRM_MS - library.port.POLL_CAP_MS;
    this.#lostGrants = this.#lostGrants.filter(({ at }) => at > since);
    return this.#lostGrants;
  }
}

/**
 * The calls in a command, each as its script's name and its ARGV. Only a batch has several.
 *
 * @param {string} script
 * @param {readonly unknown[]} args
 */
function callsOf(script, args) {
  const argv = args.slice(2 + Number(args[1])).map(String);
  if (script !== 'batch') return [[script, ...argv]];
  const calls = [];
  while (argv.length > 0) {
    const [name = '', count, size] = argv.splice(0, 3);
    const common = argv.splice(0, Number(size) - 1);
    calls.push(...argv.splice(0, Number(count)).map((member) => [name, member, ...common]));
  }
  return calls;
}
