import { EventEmitter } from 'node:events';
import { PHASE } from '../world/scheduler.ts';

/**
 * @typedef {import('./server.ts').RedisServer} RedisServer
 * @typedef {import('../world/machine.ts').Machine} Machine
 * @typedef {import('../world/network.ts').Network} Network
 * @typedef {import('../world/network.ts').Line} Line
 * @typedef {'wait' | 'connecting' | 'connect' | 'ready' | 'close' | 'reconnecting' | 'end'} Status
 * @typedef {{ name: string, args: readonly import('./server.ts').Arg[], resolve: (answer: unknown) => void, reject: (error: Error) => void }} Command
 */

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

  /** @param {(error?: Error) => void} close */
  constructor(close) {
    this.close = close;
  }

  get writable() {
    return !this.destroyed && !this.writableEnded;
  }

  cork() {}

  uncork() {}

  /** @param {Error} [error] */
  destroy(error) {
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
  /** @type {Status} */
  status = 'wait';
  stream = new Stream(() => undefined);
  /** The commands that await a reply. @type {Set<Command>} */
  #unanswered = new Set();
  /** @type {Line | undefined} */
  #line;
  #attempts = 0;
  #isClosing = false;
  /** @type {import('../world/scheduler.ts').ScheduledEvent | undefined} */
  #retry;

  /**
   * @param {Network} network
   * @param {() => RedisServer} server returns the server that is currently at the address
   * @param {Record<string, any>} options
   * @param {Machine} [machine] omitted for a client that exists only to be duplicated
   */
  constructor(network, server, options, machine) {
    super();
    this.network = network;
    this.server = server;
    this.options = options;
    this.machine = machine;
    if (machine) this.#connect();
  }

  /** The library recognizes an ioredis client by this method. */
  defineCommand() {}

  /** @param {object} override */
  duplicate(override) {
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

  /** @param {string} name @param {import('./server.ts').Arg[]} args */
  call(name, ...args) {
    return this.#send(name, args);
  }

  /** @param {string[]} channels */
  subscribe(...channels) {
    return this.#send('subscribe', channels);
  }

  /** @param {string} channel @param {string} message */
  publish(channel, message) {
    return this.#send('publish', [channel, message]);
  }

  /** @param {string} key @param {string} field */
  hdel(key, field) {
    return this.#send('hdel', [key, field]);
  }

  ping() {
    return this.#send('ping', []);
  }

  time() {
    return this.#send('time', []);
  }

  /** @param {boolean} [reconnects] */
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
    const line = network.connect(/** @type {Machine} */ (this.machine), this.server());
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

  /** @param {Stream} stream */
  #isReady(stream) {
    if (stream.destroyed) return;
    this.#attempts = 0;
    this.#is('ready');
  }

  /** @param {string} name @param {readonly import('./server.ts').Arg[]} args */
  #send(name, args) {
    const line = this.#line;
    if (this.status !== 'ready' || !line || !this.stream.writable) return Promise.reject(new Error(NOT_WRITABLE));
    return new Promise((resolve, reject) => this.#ask(line, { name, args, resolve, reject }));
  }

  /** @param {Line} line @param {Command} command */
  #ask(line, command) {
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

  /** Lets the commands in flight get their replies before the reconnect, as ioredis does. @param {Stream} stream */
  #endStream(stream) {
    stream.writableEnded = true;
    const { scheduler } = this.network;
    const [machine, ms] = [/** @type {Machine} */ (this.machine), this.options['disconnectTimeout']];
    scheduler.schedule(machine, PHASE.timer, scheduler.dueIn(machine, ms), () => stream.destroy(), ms);
  }

  /** @param {Error} [error] */
  #close(error) {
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
      const machine = /** @type {Machine} */ (this.machine);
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

  /** Sets the status, and emits it asynchronously, as ioredis does. @param {Status} status */
  #is(status) {
    this.status = status;
    this.#soon(() => this.emit(status));
  }

  /** @param {() => void} callback */
  #soon(callback) {
    const { scheduler } = this.network;
    scheduler.schedule(/** @type {Machine} */ (this.machine), PHASE.arrival, scheduler.now, callback);
  }
}
