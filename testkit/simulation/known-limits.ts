import { LONGEST } from './faults.ts';
import { clientOf, deafWaitersOn, holdersOn, waitersOn, type Holder } from './key-state.ts';
import { TIMEOUT_MS } from './recovery-rules.ts';
import type { RedisServer as Server } from './redis/server.ts';
import type { Machine } from './world/machine.ts';
import type { Command, Line } from './world/network.ts';
import type { World } from './world/world.ts';

interface LostGrant {
  member: string;
  token: number;
  /** In ms of true time. */
  at: number;
  /** Whether its process has since asked for another of its waiters. */
  isPassedOver: boolean;
}

/** A member on one server. */
const idOf = ({ machine }: Server, member: string) => `${machine.name} ${member}`;

/**
 * Recognizes the causes of a slow recovery that the manual admits to: a lost grant, a stale attempt, a failover,
 * a clock that is set back, and a release that a Redlock server refuses, or misses for lack of a script.
 */
export class KnownLimits {
  world: World;
  #lostGrants: LostGrant[] = [];
  /** The members whose release or undo has run, by `idOf`. */
  #released = new Set<string>();
  /** Those of them that a Redlock server has refused. */
  #refused = new Set<string>();
  /** The token of each member's latest release, by `idOf`. */
  #releasedTokens = new Map<string, string | undefined>();
  /** The members whose release has overtaken the write of its token, by `idOf`. */
  #overtaken = new Set<string>();
  /** The processes that have yet to resend a release with its script, by `idOf`. */
  #resending = new Map<string, Machine>();
  /** When the lease that a stale attempt asked for ends, in ms of the server's clock. */
  #staleUntil = new Map<string, number>();
  /** The members that a failover has brought back, as holders or as waiters. */
  #revived = new Set<string>();
  /** The members that were known not to listen, when a script last found them in the queue. */
  #deaf = new Set<string>();
  /** `leaseEndOf` each member, by the server's index, which a failover keeps. */
  #leaseEnds = new Map<string, number[]>();
  /** When the latest of them ends in ms of true time, by `idOf`. */
  #trueEnds = new Map<string, number>();

  constructor(world: World) {
    this.world = world;
  }

  /** A published message is lost. */
  lose(server: Server, message: string) {
    // A Redlock's waiters need no hint, since they also retry with their backoff.
    if (this.world.plan.topology === 'redlock') return;
    this.world.network.trouble(server, 0);
    const [, token, member] = /^(\d+)(?:\*\d+)? (\S+) /.exec(message) ?? [];
    const at = this.world.scheduler.now;
    if (member) this.#lostGrants.push({ member, token: Number(token), at, isPassedOver: false });
  }

  /** A script is about to run. */
  see({ isOpen, server, machine, clockLagMs }: Line, script: string, { name: verb, args, sentAt }: Command) {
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

  /** A replica takes over, and has whoever has left its master since its copy. */
  failOver(old: Server, next: Server) {
    const [holders, waiters] = [holdersOn(old), waitersOn(old)];
    for (const { member, token } of holdersOn(next))
      if (!holders.some((holder) => holder.token === token)) this.#revived.add(member);
    for (const member of waitersOn(next)) if (!waiters.includes(member)) this.#revived.add(member);
  }

  /** Whether a holder may have no caller. */
  excusesHolder(server: Server, { member, token, expiresAt }: Holder) {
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
   */
  lackedScript(server: Server, { member, expiresAt }: { member: string; expiresAt: number }) {
    const { isClosing, leaving } = this.world;
    const id = idOf(server, member);
    const sender = this.#resending.get(id);
    const hasClosed = sender !== undefined && (isClosing || leaving.some(({ machine }) => machine === sender));
    return (hasClosed || this.#overtaken.has(id)) && expiresAt <= this.leaseEndOf(server, member);
  }

  /** When a member's lease or grant must end, in ms of the server's clock. */
  leaseEndOf(server: Server, member: string) {
    return this.#leaseEnds.get(member)?.[this.world.servers.indexOf(server)] ?? 0;
  }

  /** Whether the queue had to skip a member, rather than wait for its grant to lapse. */
  mustSkip(member: string) {
    return this.#deaf.has(member);
  }

  /** Whether an entry in the queue may have no caller. */
  excusesEntry(server: Server, member: string) {
    return this.#revived.has(member) || this.#staleUntil.has(idOf(server, member));
  }

  /** Whether a client's waiters may be out of the queue, from which a lapsed grant drops them. */
  excusesWaiters(client: string) {
    return this.#recentGrants().some(({ member, isPassedOver }) => isPassedOver && clientOf(member) === client);
  }

  /** How far servers' clocks have been set back so far, in ms. */
  get #setBackMs() {
    const { plan, scheduler } = this.world;
    const steps = plan.faults.filter(({ kind, at }) => kind === 'server clock is set' && at <= scheduler.now);
    return steps.reduce((sum, { share }) => sum + Math.max(0, 1 - 2 * share) * LONGEST.clock, 0);
  }

  /** A script may give a member a lease, rounded up. */
  #mayLease(server: Server, member: string, ms: number) {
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

/** The calls in a command, each as its script's name and its ARGV. Only a batch has several. */
function callsOf(script: string, args: readonly unknown[]) {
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
