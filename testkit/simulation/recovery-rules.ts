import type { LockHandle } from 'nestjs-redis-lock';
import { isStillOurs, remainingMsOf, Violation } from './ledger.ts';
import type { Machine } from './world/machine.ts';
import type { Line } from './world/network.ts';
import { PHASE } from './world/scheduler.ts';
import type { World } from './world/world.ts';

export interface Call {
  isSettled: boolean;
}

/** To call when finished work runs again or is reported as abandoned. */
export type ReportRerun = (what: string) => void;

const POLL_MS = 100;

/** Time enough to reconnect, resend a write and release a lock, in ms. */
const RECOVERY_MS = 2_500;

/** A client must log a refusal within this time, in ms. */
const LOGGED_MS = 4_000;

/** The longest of the faults at random times, except for a refusal, in ms. */
const FAULT_MS = 8_000;

/** The default command timeout, in ms. */
export const TIMEOUT_MS = 1_000;

/** Checks that finished work settles and is recorded, and that a lasting refusal is logged. */
export class RecoveryRules {
  world: World;
  /** The refusal that each process has logged, kept until the process logs the recovery. */
  #logged = new Map<Machine, string>();
  /** The processes that have received the current refusal. */
  #refused = new Set<Machine>();

  constructor(world: World) {
    this.world = world;
  }

  /**
   * Called when a call's work ends in the current process. Checks that the call settles and the work is recorded.
   *
   * @param call absent if nobody awaits the work
   */
  finished(who: string, lock: LockHandle, call?: Call): ReportRerun {
    const { world } = this;
    const { scheduler, machine, servers } = world;
    const isWritable = () => servers.every(({ refusal }) => !refusal || refusal === 'OOM');
    const isHeld = () => scheduler.as(machine, () => isStillOurs(lock));
    this.#after(RECOVERY_MS, machine, {
      applies: () => call?.isSettled === false,
      isClockRunning: () => isWritable() || !isHeld(),
      onDeadline: () =>
        world.violated(new Violation('hangs', `the work of ${who} has ended, but its call doesn't settle`)),
    });

    // Use the lease as it is now, so that releasing early doesn't evade the check. A jump forward may shorten it.
    const [leaseEnd, { wallMs }] = [scheduler.now + remainingMsOf(lock), machine];
    let [wasRecordable, forgotten] = [false, ''];
    const check = () => {
      if (!wasRecordable || !forgotten) return;
      world.violated(new Violation('unrecorded', `${who} finished and had time to record it, but ${forgotten}`));
    };
    this.#after(RECOVERY_MS, machine, {
      applies: () => scheduler.now < leaseEnd && machine.wallMs <= wallMs,
      isClockRunning: isWritable,
      onDeadline: () => {
        wasRecordable = true;
        check();
      },
    });
    return (what) => {
      forgotten = what;
      check();
    };
  }

  /** Called when a process receives a reply. */
  received({ machine, server }: Line, reply: unknown) {
    const { refusal } = server;
    if (!refusal || this.#refused.has(machine) || !String(reply).includes(`${refusal} `)) return;
    const refused = this.#refused.add(machine);
    this.#after(LOGGED_MS, machine, {
      applies: () =>
        refused === this.#refused &&
        this.world.servers.includes(server) &&
        !this.#logged.get(machine)?.includes(refusal),
      onDeadline: () =>
        this.world.violated(new Violation('unlogged', `${machine.name} doesn't log a lasting ${refusal}`)),
    });
  }

  /** When the faults so far will have ended at the latest, in ms of true time. It's 0 before the first. */
  get troubledUntil() {
    const { plan, scheduler, interruptedUntil, ledger, network } = this.world;
    if (plan.slow > 0) return Infinity;
    // A process that shuts down or crashes is in the way of no command.
    const faults = plan.faults.filter(({ at, kind }) => at <= scheduler.now && kind !== 'replace' && kind !== 'crash');
    const ends = faults.map(({ at }) => at + FAULT_MS);
    return Math.max(interruptedUntil, ledger.hinderedUntil, ...network.troubledUntil.values(), ...ends);
  }

  /**
   * Whether every command since then must have had its reply in time.
   *
   * @param time in ms of true time
   */
  isCalmSince(time: number) {
    const { troubledUntil } = this;
    return troubledUntil === 0 || troubledUntil + RECOVERY_MS < time;
  }

  refusalEnded() {
    this.#refused = new Set();
  }

  /** Called when the current process logs a line. */
  logged(message: string) {
    const { machine } = this.world;
    if (message.startsWith('[REDIS_REFUSING]')) this.#logged.set(machine, message);
    if (/^\[REDIS_RECOVERED].* accepts /.test(message)) this.#logged.delete(machine);
  }

  /**
   * Calls `onDeadline` once a process has been able to reach Redis for `ms` continuously, with `isClockRunning` true throughout. Gives
   * up when the process ends or `applies` turns false.
   */
  #after(
    ms: number,
    machine: Machine,
    {
      applies,
      isClockRunning = () => true,
      onDeadline,
    }: { applies: () => boolean; isClockRunning?: () => boolean; onDeadline: () => void },
  ) {
    const { world } = this;
    const { scheduler, plan, nodes } = world;
    const roundTripMs = plan.slow > 0 ? 2 * plan.slowMs : 0;
    // If any command can time out, no deadline applies.
    if (roundTripMs > TIMEOUT_MS) return;
    let since = scheduler.now;
    const poll = () => {
      const { now } = scheduler;
      if (world.isClosing || !nodes.some((each) => each.machine === machine) || !applies()) return;
      since = isClockRunning() && this.#canReachRedis(machine) ? Math.max(since, world.faultAt) : now;
      if (now - since > ms + 2 * roundTripMs) onDeadline();
      else scheduler.schedule(world.environment, PHASE.arrival, now + POLL_MS, poll);
    };
    poll();
  }

  #canReachRedis(machine: Machine) {
    const { scheduler, servers, network, interruptedUntil } = this.world;
    const { now } = scheduler;
    return (
      Math.max(machine.stoppedUntil, interruptedUntil) <= now &&
      servers.every((server) => server.isUp && server.machine.stoppedUntil <= now) &&
      ![...network.lines].some((line) => line.machine === machine && line.heldUntil > now)
    );
  }
}
