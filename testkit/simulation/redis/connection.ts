import { EventEmitter } from 'node:events';
import type { Machine } from '../world/machine.ts';
import type { Line, Network } from '../world/network.ts';
import { PHASE, type ScheduledEvent } from '../world/scheduler.ts';
import type { Arg, RedisServer } from './server.ts';

type Status = 'wait' | 'connecting' | 'connect' | 'ready' | 'close' | 'reconnecting' | 'end';

interface Command {
  name: string;
  args: readonly Arg[];
  resolve: (answer: unknown) => void;
  reject: (error: Error) => void;
}

/** The ioredis error messages for a command that can't be sent, and for one in flight when the connection broke. */
const NOT_WRITABLE = "Stream isn't writeable and enableOfflineQueue options is false";
const BROKEN =
  'Reached the max retries per request limit (which is 0). Refer to "maxRetriesPerRequest" option for details.';

/** The parts of a socket that the library uses. */
class Stream {
  bytesRead = 0;
  connecting = true;
  destroyed = false;
  /** Whether the client has stopped sending. Replies still arrive. */
  writableEnded = false;
  close: (error?: Error) => void;

  constructor(close: (error?: Error) => void) {
    this.close = close;
  }

  get writable() {
    return !this.destroyed && !this.writableEnded;
  }

  cork() {}

  uncork() {}

  destroy(error?: Error) {
    if (this.destroyed) return;
    this.destroyed = true;
    this.close(error);
  }
}

/**
 * A fake ioredis client, connected to a simulated server. It behaves as ioredis does with the library's options: it
 * never queues or resends a command, and it reconnects forever.
 */
export class SimulatedRedis extends EventEmitter {
  status: Status = 'wait';
  stream = new Stream(() => undefined);
  network: Network;
  server: () => RedisServer;
  options: Record<string, any>;
  machine;
  /** The commands that await a reply. */
  #unanswered = new Set<Command>();
  #line: Line | undefined;
  #attempts = 0;
  #isClosing = false;
  #retry: ScheduledEvent | undefined;

  /**
   * @param server returns the server that is currently at the address
   * @param machine omitted for a client that exists only to be duplicated
   */
  constructor(network: Network, server: () => RedisServer, options: Record<string, any>, machine?: Machine) {
    super();
    this.network = network;
    this.server = server;
    this.options = options;
    this.machine = machine;
    if (machine) this.#connect();
  }

  /** The library recognizes an ioredis client by this method. */
  defineCommand() {}

  duplicate(override: object) {
    return new SimulatedRedis(
      this.network,
      this.server,
      { ...this.options, ...override },
      this.network.scheduler.machine,
    );
  }

  async connect() {
    this.#isClosing = false;
    this.#connect();
  }

  call(name: string, ...args: Arg[]) {
    return this.#send(name, args);
  }

  subscribe(...channels: string[]) {
    return this.#send('subscribe', channels);
  }

  publish(channel: string, message: string) {
    return this.#send('publish', [channel, message]);
  }

  hdel(key: string, field: string) {
    return this.#send('hdel', [key, field]);
  }

  ping() {
    return this.#send('ping', []);
  }

  time() {
    return this.#send('time', []);
  }

  disconnect(reconnects = false) {
    if (!reconnects) this.#isClosing = true;
    if (this.status === 'reconnecting') {
      this.#retry?.close();
      this.#soon(() => this.#end());
    } else if (this.status !== 'end' && this.status !== 'close') this.stream.destroy();
  }

  #connect() {
    this.#is('connecting');
    const { network } = this;
    const stream = new Stream((error) => this.#close(error));
    this.stream = stream;
    this.#unanswered = new Set();
    const line = network.connect(this.machine as Machine, this.server());
    this.#line = line;
    line.whenBroken = () => stream.destroy(new Error('read ETIMEDOUT'));
    line.hear = (channel, message) => {
      stream.bytesRead++;
      this.emit('message', channel, message);
    };
    line.open((isOpen) => {
      if (stream.destroyed) return;
      if (!isOpen) return stream.destroy(new Error('connect ECONNREFUSED'));
      stream.connecting = false;
      this.#is('connect');
      // ioredis asks whether the server is ready.
      this.#ask(line, { name: 'INFO', args: [], resolve: () => this.#isReady(stream), reject: () => undefined });
    });
  }

  #isReady(stream: Stream) {
    if (stream.destroyed) return;
    this.#attempts = 0;
    this.#is('ready');
  }

  #send(name: string, args: readonly Arg[]) {
    const line = this.#line;
    if (this.status !== 'ready' || !line || !this.stream.writable) return Promise.reject(new Error(NOT_WRITABLE));
    return new Promise((resolve, reject) => this.#ask(line, { name, args, resolve, reject }));
  }

  #ask(line: Line, command: Command) {
    const unanswered = this.#unanswered;
    const { stream } = this;
    unanswered.add(command);
    line.ask(command.name, command.args, (answer) => {
      if (!unanswered.delete(command)) return;
      stream.bytesRead++;
      if (answer instanceof Error) {
        if (this.options['reconnectOnError']?.(answer)) this.#endStream(stream);
        command.reject(answer);
      } else command.resolve(answer);
      if (stream.writableEnded && unanswered.size === 0) stream.destroy();
    });
  }

  /** Lets the commands in flight get their replies before the reconnect, as ioredis does. */
  #endStream(stream: Stream) {
    stream.writableEnded = true;
    const { scheduler } = this.network;
    const [machine, ms] = [this.machine as Machine, this.options['disconnectTimeout']];
    scheduler.schedule(machine, PHASE.timer, scheduler.dueIn(machine, ms), () => stream.destroy(), ms);
  }

  #close(error?: Error) {
    this.#line?.close();
    this.#line = undefined;
    const unanswered = [...this.#unanswered];
    this.#unanswered.clear();
    this.#soon(() => {
      if (error) this.emit('error', error);
      for (const { reject } of unanswered) reject(new Error(BROKEN));
      this.status = 'close';
      this.emit('close');
      const ms = this.#isClosing ? null : this.options['retryStrategy']?.(++this.#attempts);
      if (typeof ms !== 'number') return this.#end();
      if (error) this.network.trouble(this.server(), ms);
      this.status = 'reconnecting';
      this.emit('reconnecting', ms);
      const { scheduler } = this.network;
      const machine = this.machine as Machine;
      const retry = () => {
        // A suspension of the machine puts off the retry.
        if (error) this.network.trouble(this.server(), 0);
        this.#connect();
      };
      this.#retry = scheduler.schedule(machine, PHASE.timer, scheduler.dueIn(machine, ms), retry, ms);
    });
  }

  #end() {
    this.status = 'end';
    this.emit('end');
  }

  /** Sets the status, and emits it asynchronously, as ioredis does. */
  #is(status: Status) {
    this.status = status;
    this.#soon(() => this.emit(status));
  }

  #soon(callback: () => void) {
    const { scheduler } = this.network;
    scheduler.schedule(this.machine as Machine, PHASE.arrival, scheduler.now, callback);
  }
}
