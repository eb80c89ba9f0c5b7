import { inspect } from 'node:util';
import type { LockLostError } from 'nestjs-redis-lock';
import { later } from '../faults.ts';
import { holdersOn } from '../key-state.ts';
import { leasedAtOf, Violation } from '../ledger.ts';
import { TIMEOUT_MS } from '../recovery-rules.ts';
import { coreOf } from '../core-of.ts';
import type { RedisServer as Server } from '../redis/server.ts';
import type { Node, World } from '../world/world.ts';

/** How long the last commands of a closed client take to arrive, in ms. */
const ARRIVED_MS = 50;

/** Checks that no lock is taken away without a cause, used after its forced release, or kept without a holder. */
export class HoldingRules {
  world: World;
  /** When each node started, in ms of true time. */
  #startedAt = new Map<string, number>();
  /** The servers on which a renewal has missed a hold, by `<member>/<token>`. */
  #missedOn = new Map<string, Set<Server>>();

  constructor(world: World) {
    this.world = world;
  }

  watch({ name, client, machine }: Node) {
    const { world } = this;
    this.#startedAt.set(name, world.scheduler.now);
    const { keeper, deps } = coreOf(client).engine as any;
    const close = client.close.bind(client);
    let closedAt = Infinity;
    client.close = async () => {
      closedAt = Math.min(closedAt, world.scheduler.now);
      return close();
    };
    const [onLost, onForcedRelease, startHold] = ['onLost', 'onForcedRelease', 'startHold'].map((method) =>
      keeper[method].bind(keeper),
    );
    keeper.onLost = (hold: any, error: LockLostError) => {
      const { key, member, token, remainingMs } = hold.lease;
      const lock = `"${key}" (token ${token})`;
      // A process that was paused in its own shutdown wakes after the drain, with a release that still awaits its reply.
      const { now } = world.scheduler;
      const isReleasing = hold.entries === 0 && machine.stoppedUntil > Math.max(closedAt, now - TIMEOUT_MS);
      if (error.reason === 'shutdown' && world.isClosing && !isReleasing)
        this.#broken('left behind', `${name} holds ${lock} for no caller`);
      // Clocks drift, so the drain may end a little early.
      if (error.reason === 'shutdown' && now < closedAt + 0.99 * deps.settings.drainMs)
        this.#broken('shutdown', `${name} gives up ${lock} before its drain has ended`);
      const leasedAt = leasedAtOf(machine, hold.lease);
      if (error.reason === 'expired' && hold.settings.renew && world.recovery.isCalmSince(leasedAt))
        this.#broken('ttl', `${name} lets ${lock} expire, although nothing is wrong`);
      // On Redlock, a delayed renewal can find a majority gone, although a repair and a later renewal have kept one.
      const owner = `${member}/${token}`;
      const copies = world.servers.filter((server) => holds(server, `lock:{${key}}`, owner)).length;
      const isFalseAlarm = Math.min(copies, this.#missedOn.get(owner)?.size ?? 0) > world.servers.length / 2;
      if (error.reason === 'taken' && remainingMs > 0 && !isFalseAlarm && !world.ledger.mayBeLost(key, token, leasedAt))
        this.#broken('taken', `${name} loses ${lock} within its lease, although no fault has removed it`);
      onLost(hold, error);
    };
    // A caller whose reply is under way can't know of a forced release, so the rule begins with the notice.
    const told = new Set();
    keeper.onForcedRelease = (notice: { member: string }) => {
      told.add(notice.member);
      return onForcedRelease(notice);
    };
    keeper.startHold = (...args: any[]) => {
      const [{ settings }, { key, member, token, serialized }] = args;
      // A single attempt or a join isn't in the inbox, so it misses a notice that overtakes its reply.
      const listens = settings.waitMs > 0 && settings.maxWaiters !== 0 && !serialized;
      if (listens && told.has(member) && world.ledger.mayBeLost(key, token))
        this.#broken('forced', `${name} enters "${key}" after the notice of its forced release`);
      return startHold(...args);
    };
  }

  /** Notes the holds that a Redlock server is about to renew, but lacks. */
  renews(server: Server, args: string[]) {
    server.tick(this.world.scheduler.now);
    const keys = args.filter((arg) => arg.endsWith('}'));
    for (const owner of args.filter((arg) => /\/\d+$/.test(arg))) {
      if (keys.some((key) => server.data.HGET(key, owner))) continue;
      this.#missedOn.set(owner, (this.#missedOn.get(owner) ?? new Set()).add(server));
    }
  }

  /** Checks that a client that has closed holds nothing in Redis, unless a fault has left it there. */
  closed({ name, client }: Node) {
    const { plan, servers, scheduler, recovery, library, freeKeys } = this.world;
    later(this.world, ARRIVED_MS, () => {
      // What a fault leaves behind lasts for one lease, and longer if the server's clock is set back.
      const setBackMs = Math.max(0, ...servers.map(({ steppedMs }) => -steppedMs));
      const leaseMs = Math.max(library.port.GRANT_CONFIRM_MS, ...plan.ttls) + setBackMs;
      const hasMetFault = recovery.troubledUntil > (this.#startedAt.get(name) ?? 0);
      if (hasMetFault && !recovery.isCalmSince(scheduler.now - leaseMs)) return;
      for (const server of servers) {
        server.tick(scheduler.now);
        for (const key of server.data.keys().filter((each) => each.endsWith('}'))) {
          if (holdersOn(server, key).some((copy) => freeKeys.aftermath.limits.lackedScript(server, copy))) continue;
          if (holds(server, key, coreOf(client).engine.instance))
            this.#broken('left behind', `${name} has closed, but holds ${key} on ${server.machine.name}`);
        }
      }
    });
  }

  #broken(kind: string, what: string) {
    this.world.violated(new Violation(kind, what));
  }
}

/** Whether a holder's name contains `text`. Holds are fields, while a cooldown names its member in a value. */
function holds({ data }: Server, key: string, text: string) {
  const value = data.entries.get(key)?.value;
  return inspect(value instanceof Map ? [...value.keys()] : value).includes(text);
}
