import { LONGEST } from './faults.ts';
import { clientOf, deafWaitersOn, holdersOn, waitersOn } from './key-state.ts';
import { TIMEOUT_MS } from './recovery-rules.ts';

/**
 * @typedef {import('./redis/server.ts').RedisServer} Server
 *
 * @typedef {object} LostGrant
 * @property {string} member
 * @property {number} token
 * @property {number} at in ms of true time
 * @property {boolean} isPassedOver whether its process has since asked for another of its waiters
 */

/** A member on one server. @param {Server} server @param {string} member */
const idOf = ({ machine }, member) => `${machine.name} ${member}`;

/**
 * Recognizes the causes of a slow recovery that the manual admits to: a lost grant, a stale attempt, a failover,
 * a clock that is set back, and a release that a Redlock server refuses, or misses for lack of a script.
 */
export class KnownLimits {
  /** @type {LostGrant[]} */
  #lostGrants = [];
  /** The members whose release or undo has run, by `idOf`. @type {Set<string>} */
  #released = new Set();
  /** Those of them that a Redlock server has refused. @type {Set<string>} */
  #refused = new Set();
  /** The token of each member's latest release, by `idOf`. @type {Map<string, string | undefined>} */
  #releasedTokens = new Map();
  /** The members whose release has overtaken the write of its token, by `idOf`. @type {Set<string>} */
  #overtaken = new Set();
  /** The processes that have yet to resend a release with its script, by `idOf`. @type {Map<string, import('./world/machine.ts').Machine>} */
  #resending = new Map();
  /** When the lease that a stale attempt asked for ends, in ms of the server's clock. @type {Map<string, number>} */
  #staleUntil = new Map();
  /** The members that a failover has brought back, as holders or as waiters. @type {Set<string>} */
  #revived = new Set();
  /** The members that were known not to listen, when a script last found them in the queue. @type {Set<string>} */
  #deaf = new Set();
  /** `leaseEndOf` each member, by the server's index, which a failover keeps. @type {Map<string, number[]>} */
  #leaseEnds = new Map();
  /** When the latest of them ends in ms of true time, by `idOf`. @type {Map<string, number>} */
  #trueEnds = new Map();

  /** @param {import('./world/world.ts').World} world */
  constructor(world) {
    this.world = world;
  }

  /** A published message is lost. @param {Server} server @param {string} message */
  lose(server, message) {
    // A Redlock's waiters need no hint, since they also retry with their backoff.
    if (this.world.plan.topology === 'redlock') return;
    this.world.network.trouble(server, 0);
    const [, token, member] = /^(\d+)(?:\*\d+)? (\S+) /.exec(message) ?? [];
    const at = this.world.scheduler.now;
    if (member) this.#lostGrants.push({ member, token: Number(token), at, isPassedOver: false });
  }

  /**
   * A script is about to run.
   *
   * @param {import('./world/network.ts').Line} line
   * @param {string} script
   * @param {import('./world/network.ts').Command} command
   */
  see({ isOpen, server, machine, clockLagMs }, script, { name: verb, args, sentAt }) {
    const { plan, scheduler, library } = this.world;
    const isRedlock = plan.topology === 'redlock';
    const { now } = scheduler;
    // A command brings its script along only if the server lacked it.
    const isResent = verb === 'eval';
    server.tick(now);
    for (const member of isRedlock ? [] : waitersOn(server))
      this.#mayLease(server, member, library.port.GRANT_CONFIRM_MS);
    for (const member of waitersOn(server)) this.#deaf.delete(member);
    for (const member of isRedlock ? [] : deafWaitersOn(server)) this.#deaf.add(member);
    // A member's own command needs no inbox.
    for (const arg of args) this.#deaf.delete(String(arg));
    for (const [name = '', owner = '', ...rest] of callsOf(script, args)) {
      const [member = ''] = owner.split('/');
      const id = idOf(server, member);
      // A release asks for a lease only for its successor.
      const asking = /acquire|renew/.test(name) ? member : name === 'release' && rest[2];
      if (asking) this.#mayLease(server, asking, Math.max(...plan.ttls));
      if (/release|undo/.test(name)) {
        this.#released.add(id);
        if (isResent) this.#resending.delete(id);
        else if (isRedlock && !server.scripts.has(String(args[0]))) this.#resending.set(id, machine);
        if (isRedlock && server.refusal && server.refusal !== 'OOM') this.#refused.add(id);
      }
      if (name === 'release') this.#releasedTokens.set(id, rest[0]);
      if (name === 'token' && isResent && this.#releasedTokens.get(id) === rest[0]) this.#overtaken.add(id);
      // With a token, a release leaves the queue alone, and a hold under another token.
      if (name.endsWith('release') && rest[0] === '') this.#staleUntil.delete(id);
      if (!name.endsWith('acquire')) continue;
      for (const grant of this.#recentGrants())
        grant.isPassedOver ||= grant.member !== member && clientOf(grant.member) === clientOf(member);
      // The deadline is rounded up, and late if the server's clock was read slowly or has fallen behind since.
      const { rate } = server.machine;
      const errorMs = 1 + clockLagMs + this.#setBackMs + Math.max(0, machine.rate - rate) * now;
      if (isOpen || !this.#released.has(id) || (now - sentAt) * rate > TIMEOUT_MS + errorMs) continue;
      // On Redlock, the proposed token comes first.
      const [leaseMs, notAfterUs] = rest.slice(isRedlock ? 1 : 0);
      const { nowUs, nowMs } = server.data;
      if (nowUs <= Number(notAfterUs)) this.#staleUntil.set(id, nowMs + Number(leaseMs));
    }
  }

  /** A replica takes over, and has whoever has left its master since its copy. @param {Server} old @param {Server} next */
  failOver(old, next) {
    const [holders, waiters] = [holdersOn(old), waitersOn(old)];
    for (const { member, token } of holdersOn(next))
      if (!holders.some((holder) => holder.token === token)) this.#revived.add(member);
    for (const member of waitersOn(next)) if (!waiters.includes(member)) this.#revived.add(member);
  }

  /** Whether a holder may have no caller. @param {Server} server @param {import('./key-state.ts').Holder} holder */
  excusesHolder(server, { member, token, expiresAt }) {
    const lapsedBefore = this.world.scheduler.now - this.world.library.port.GRANT_CONFIRM_MS;
    // A release is resent for one lease, which a clock that was set back outlasts.
    const isOverdue = this.world.scheduler.now > (this.#trueEnds.get(idOf(server, member)) ?? Infinity);
    return (
      (isOverdue && expiresAt < server.data.nowMs + this.#setBackMs) ||
      this.#revived.has(member) ||
      this.#refused.has(idOf(server, member)) ||
      this.lackedScript(server, { member, expiresAt }) ||
      expiresAt <= (this.#staleUntil.get(idOf(server, member)) ?? 0) ||
      this.#recentGrants().some((grant) => grant.isPassedOver && grant.token === token && grant.at > lapsedBefore)
    );
  }

  /**
   * Whether a copy runs out its lease because a command had to be resent with its script: the release has overtaken the
   * token write, or the client has closed first.
   *
   * @param {Server} server
   * @param {{ member: string, expiresAt: number }} copy
   */
  lackedScript(server, { member, expiresAt }) {
    const { isClosing, leaving } = this.world;
    const id = idOf(server, member);
    const sender = this.#resending.get(id);
    const hasClosed = sender !== undefined && (isClosing || leaving.some(({ machine }) => machine === sender));
    return (hasClosed || this.#overtaken.has(id)) && expiresAt <= this.leaseEndOf(server, member);
  }

  /** When a member's lease or grant must end, in ms of the server's clock. @param {Server} server @param {string} member */
  leaseEndOf(server, member) {
    return this.#leaseEnds.get(member)?.[this.world.servers.indexOf(server)] ?? 0;
  }

  /** Whether the queue had to skip a member, rather than wait for its grant to lapse. @param {string} member */
  mustSkip(member) {
    return this.#deaf.has(member);
  }

  /** Whether an entry in the queue may have no caller. @param {Server} server @param {string} member */
  excusesEntry(server, member) {
    return this.#revived.has(member) || this.#staleUntil.has(idOf(server, member));
  }

  /** Whether a client's waiters may be out of the queue, from which a lapsed grant drops them. @param {string} client */
  excusesWaiters(client) {
    return this.#recentGrants().some(({ member, isPassedOver }) => isPassedOver && clientOf(member) === client);
  }

  /** How far servers' clocks have been set back so far, in ms. */
  get #setBackMs() {
    const { plan, scheduler } = this.world;
    const steps = plan.faults.filter(({ kind, at }) => kind === 'server clock is set' && at <= scheduler.now);
    return steps.reduce((sum, { share }) => sum + Math.max(0, 1 - 2 * share) * LONGEST.clock, 0);
  }

  /** A script may give a member a lease, rounded up. @param {Server} server @param {string} member @param {number} ms */
  #mayLease(server, member, ms) {
    const ends = this.#leaseEnds.get(member) ?? [];
    ends[this.world.servers.indexOf(server)] = Math.max(this.leaseEndOf(server, member), server.data.nowMs + ms + 1);
    this.#leaseEnds.set(member, ends);
    this.#trueEnds.set(idOf(server, member), this.world.scheduler.now + ms);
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
