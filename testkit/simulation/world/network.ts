import { isRefusal } from '../redis/refusals.ts';
import type { Arg, RedisServer } from '../redis/server.ts';
import type { Trace } from '../trace.ts';
import type { Machine } from './machine.ts';
import { PHASE, type Scheduler } from './scheduler.ts';

/** `sentAt` is in ms of true time. */
export interface Command {
  name: string;
  args: readonly unknown[];
  sentAt: number;
}

/** How long a message takes if nothing holds it up, in ms. */
const TRIP_MS = { min: 0.05, max: 0.4 };

/** How long a published message may be held up, in ms. */
const LATE_GRANT_MS = 6_000;

/** The longest time that a server takes to notice a closed connection, in ms. */
const NOTICES_MS = 20;

/** The simulated network. As in TCP, messages keep their order within a connection, but not across connections. */
export class Network {
  lines = new Set<Line>();
  /** The fraction of messages that are delayed, and the longest delay in ms. */
  slow = { share: 0, ms: 0 };
  /** The fraction of published messages that are delayed by seconds, along with the messages behind them. */
  lateGrants = 0;
  /** When the last of those arrives, in ms of true time. */
  lateUntil = 0;
  /**
   * For each server: when an aimed fault ends, a message was last lost, or a broken connection is next retried, in ms
   * of true time.
   */
  troubledUntil = new Map<RedisServer, number>();
  /** The latency added to every round trip, in ms. */
  latencyMs = 0;
  /** The delay added each way between a client and a server, in ms. */
  delays = new Map<Machine, Map<RedisServer, number>>();
  #partitions = new Set<(line: Line, to: Machine) => boolean>();
  /** The messages that wait for a partition to end, in order. */
  #held: { line: Line; to: Machine; arrived: () => void }[] = [];

  trace: Trace | undefined;
  /** Called with each reply that reaches a client. */
  onReply: ((line: Line, reply: unknown) => void) | undefined;
  /** Called with each published message that is lost. */
  onLost: ((server: RedisServer, message: string) => void) | undefined;
  /** Called just before a command is sent, before it runs, and before its reply is read. */
  onStep: ((step: 'command' | 'run' | 'reply', line: Line, command: Command) => void) | undefined;
  scheduler: Scheduler;
  random: () => number;

  constructor(scheduler: Scheduler, random: () => number) {
    this.scheduler = scheduler;
    this.random = random;
  }

  /** @param ms how long from now */
  trouble(server: RedisServer, ms: number) {
    this.troubledUntil.set(server, Math.max(this.troubledUntil.get(server) ?? 0, this.scheduler.now + ms));
  }

  connect(machine: Machine, server: RedisServer) {
    return new Line(this, machine, server);
  }

  /** The arrival time of a message sent now. It never overtakes an earlier message. */
  arrival({ machine, server }: Line, before: number) {
    const { random, slow } = this;
    let ms = this.latencyMs / 2 + TRIP_MS.min + random() * (TRIP_MS.max - TRIP_MS.min);
    ms += this.delays.get(machine)?.get(server) ?? 0;
    if (slow.share > 0 && random() < slow.share) ms += random() * slow.ms;
    return Math.max(before, this.scheduler.now + ms);
  }

  /**
   * Blocks the matching connections, including new ones, without notifying either end. Returns a function that ends the
   * partition. All blocked messages then arrive, because TCP retransmits them.
   */
  partition(separates: (line: Line, to: Machine) => boolean) {
    this.#partitions.add(separates);
    return () => {
      this.#partitions.delete(separates);
      for (const { line, to, arrived } of this.#held.splice(0)) this.deliver(line, to, this.scheduler.now, arrived);
    };
  }

  deliver(line: Line, to: Machine, at: number, arrived: () => void) {
    this.scheduler.schedule(to, PHASE.arrival, at, () => {
      for (const separates of this.#partitions)
        if (separates(line, to)) return void this.#held.push({ line, to, arrived });
      arrived();
    });
  }
}

/** A connection of a machine to a server. */
export class Line {
  isOpen = false;
  /** Nothing arrives before this, in ms of true time. */
  heldUntil = 0;
  /** Published messages are lost before this, in ms of true time. */
  deafUntil = 0;
  whenBroken: () => void = () => undefined;
  hear: (channel: string, message: string) => void = () => undefined;
  /** The longest round trip in which the client has read the server's clock here, in ms. */
  clockLagMs = 0;
  network: Network;
  machine: Machine;
  server: RedisServer;
  /** When the last message in each direction arrives. */
  #up = 0;
  #down = 0;
  /** Represents this connection in the server's subscriptions. */
  #subscriber = {
    hear: (channel: string, message: string) => {
      const { random, lateGrants, scheduler } = this.network;
      if (scheduler.now < this.deafUntil) return this.network.onLost?.(this.server, message);
      if (lateGrants > 0 && random() < lateGrants) {
        this.#down = Math.max(this.#down, scheduler.now + random() * LATE_GRANT_MS);
        this.network.lateUntil = Math.max(this.network.lateUntil, this.#down);
      }
      this.#toClient(() => this.hear(channel, message));
    },
  };

  constructor(network: Network, machine: Machine, server: RedisServer) {
    this.network = network;
    this.machine = machine;
    this.server = server;
  }

  open(answered: (isOpen: boolean) => void) {
    const { server, network } = this;
    this.isOpen = true;
    network.lines.add(this);
    this.#toServer(() => {
      const { isUp } = server;
      this.#toClient(() => answered(isUp));
    });
  }

  ask(name: string, args: readonly Arg[], answered: (answer: unknown) => void) {
    const wasOpen = this.isOpen;
    const sentAt = this.network.scheduler.now;
    const command = { name, args, sentAt };
    this.network.onStep?.('command', this, command);
    if (wasOpen && !this.isOpen) return;
    this.#up += args.length * this.server.argumentMs;
    this.#toServer(() => {
      const { server } = this;
      // A server that is down doesn't reply. Its clients see their connections break instead.
      if (!server.isUp) return;
      this.network.onStep?.('run', this, command);
      let answer: unknown;
      try {
        answer = server.run(name, args, this.network.scheduler.now, this.#subscriber);
      } catch (error) {
        // This isn't a Redis error: a script uses something that the simulation doesn't implement.
        if (isRefusal(error)) throw error;
        answer = error;
      }
      this.network.trace?.answered(this, name, args, answer);
      this.#toClient(() => {
        this.network.onStep?.('reply', this, command);
        if (!this.isOpen) return;
        if (name === 'time' || (Array.isArray(answer) && answer.flat().includes('late')))
          this.clockLagMs = Math.max(this.clockLagMs, this.network.scheduler.now - sentAt);
        // The idle probe isn't a lock command, and its refusal fails no caller.
        if (name !== 'hdel') this.network.onReply?.(this, answer);
        answered(answer);
      });
    });
  }

  /**
   * Delays what the server sends from now on, while commands still run.
   *
   * @param until in ms of true time
   */
  holdReplies(until: number) {
    this.#down = Math.max(this.#down, until);
  }

  /** Closes the connection from the client's side. Commands already sent still arrive. */
  close() {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.network.lines.delete(this);
    this.#noticed();
  }

  /** Breaks the connection. Replies in flight are lost. */
  cut() {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.network.lines.delete(this);
    this.#noticed();
    const { scheduler } = this.network;
    scheduler.schedule(this.machine, PHASE.arrival, scheduler.now, () => this.whenBroken());
  }

  /**
   * Drops the connection of a dead process.
   *
   * @param isNoticed whether the server notices
   */
  die(isNoticed: boolean) {
    this.isOpen = false;
    this.network.lines.delete(this);
    if (isNoticed) this.#noticed();
  }

  #noticed() {
    const { scheduler, random } = this.network;
    const at = Math.max(this.#up, scheduler.now + random() * NOTICES_MS);
    this.network.deliver(this, this.server.machine, at, () => this.server.forget(this.#subscriber));
  }

  #toServer(arrived: () => void) {
    const { network } = this;
    this.#up = network.arrival(this, Math.max(this.#up, this.heldUntil));
    network.deliver(this, this.server.machine, this.#up, arrived);
  }

  #toClient(arrived: () => void) {
    const { network } = this;
    this.#down = network.arrival(this, Math.max(this.#down, this.heldUntil));
    network.deliver(this, this.machine, this.#down, () => {
      if (this.isOpen) arrived();
    });
  }
}
