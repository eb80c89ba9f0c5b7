import { createHash } from 'node:crypto';
import { compileLua } from './lua.ts';
import { RedisData } from './data.ts';
import { optionsOf, refuse, refuseAny } from './refusals.ts';
import { refusingWrites, REPLIES } from './refused-writes.ts';

/** The part of the server's reply to INFO that never changes. */
const INFO = 'redis_version:7.0.15\r\nrole:master\r\nloading:0\r\n';

/** @typedef {{ lua: string, run: import('./lua.ts').CompiledScript | undefined }} Known */

/** All scripts that any server was ever sent, by their digest. @type {Map<string, Known>} */
const known = new Map();
/** @type {Map<string, string>} */
const digests = new Map();

/** @param {string} lua */
function digestOf(lua) {
  let digest = digests.get(lua);
  if (digest === undefined) {
    digest = createHash('sha1').update(lua).digest('hex');
    digests.set(lua, digest);
    known.set(digest, { lua, run: undefined });
  }
  return digest;
}

/** @typedef {string | number | undefined} Arg of a command */

/**
 * A connection that receives pub/sub messages.
 *
 * @typedef {{ hear(channel: string, message: string): void }} Subscriber
 */

/** A Redis server that runs the library's own scripts. */
export class RedisServer {
  isUp = true;
  /** Why the server refuses writes, if it does. @type {import('./refused-writes.ts').Refusal | undefined} */
  refusal;
  /** The time that each command argument takes on a connection, in ms. Lets callers overload the server. */
  argumentMs = 0;
  /** What INFO says about memory. No key is ever evicted, whatever it says. */
  memory = { maxmemory_policy: 'noeviction', maxmemory: 0, used_memory: 0, evicted_keys: 0 };
  data = new RedisData(this);
  /** @type {Set<string>} */
  scripts = new Set();
  /** @type {Map<string, Set<Subscriber>>} */
  channels = new Map();
  /** How far the server's wall clock has been stepped forward or back, in ms. */
  steppedMs = 0;

  /** @param {import('../world/machine.ts').Machine} machine */
  constructor(machine) {
    this.machine = machine;
  }

  /**
   * Updates the time that commands see. Nothing expires between two commands of one script.
   *
   * @param {number} now in ms of true time
   */
  tick(now) {
    const us = Math.floor((this.machine.wallAt(now) + this.steppedMs) * 1_000);
    this.data.nowUs = us;
    this.data.nowMs = Math.floor(us / 1_000);
  }

  /**
   * Runs a command, and returns the reply as ioredis would.
   *
   * @param {string} name
   * @param {readonly Arg[]} args
   * @param {number} now in ms of true time
   * @param {Subscriber} connection
   * @throws the server's error reply, or a TypeError for anything unimplemented
   */
  run(name, args, now, connection) {
    switch (name.toLowerCase()) {
      case 'evalsha':
        if (!this.scripts.has(/** @type {string} */ (args[0]))) throw new Error('NOSCRIPT No matching script.');
        return this.#evaluate(/** @type {string} */ (args[0]), args, now);
      case 'eval': {
        const digest = digestOf(/** @type {string} */ (args[0]));
        this.scripts.add(digest);
        return this.#evaluate(digest, args, now);
      }
      case 'script': {
        if (String(args[0]).toUpperCase() !== 'LOAD' || args.length !== 2) refuse('SCRIPT', args[0]);
        const digest = digestOf(/** @type {string} */ (args[1]));
        this.scripts.add(digest);
        return digest;
      }
      case 'info':
        optionsOf('INFO', args, { SERVER: 0, REPLICATION: 0, MEMORY: 0, PERSISTENCE: 0 });
        return Object.entries(this.memory).reduce((info, [field, value]) => `${info}${field}:${value}\r\n`, INFO);
      case 'ping':
        refuseAny('PING', args);
        if (this.refusal === 'MISCONF') throw new Error(REPLIES.MISCONF);
        return 'PONG';
      case 'subscribe':
        for (const channel of /** @type {string[]} */ (args)) {
          const subscribers = this.channels.get(channel) ?? new Set();
          this.channels.set(channel, subscribers.add(connection));
        }
        return args.length;
      default:
        return this.#runOnData(name.toUpperCase(), args, now);
    }
  }

  /** @param {string} name @param {readonly Arg[]} args @param {number} now */
  #runOnData(name, args, now) {
    if (typeof Reflect.get(this.data, name) !== 'function') refuse(name);
    this.tick(now);
    const command = Reflect.get(refusingWrites(this.data, this.refusal), name);
    return answerOf(command.apply(this.data, args.map(String)));
  }

  /** The Lua source of a script. @param {string} digest */
  sourceOf(digest) {
    return known.get(digest)?.lua ?? '';
  }

  /** Removes the subscriptions of a closed connection. @param {Subscriber} connection */
  forget(connection) {
    for (const [channel, subscribers] of this.channels) {
      if (subscribers.delete(connection) && subscribers.size === 0) this.channels.delete(channel);
    }
  }

  /** @param {string} digest @param {readonly Arg[]} args @param {number} now */
  #evaluate(digest, args, now) {
    const script = /** @type {Known} */ (known.get(digest));
    script.run ??= compileLua(script.lua);
    this.tick(now);
    const keys = [0];
    const count = Number(args[1]);
    for (let index = 2; index < 2 + count; index++) keys.push(/** @type {any} */ (args[index]));
    /** @type {unknown[]} */
    const argv = [0];
    for (let index = 2 + count; index < args.length; index++) argv.push(String(args[index] ?? ''));
    return answerOf(script.run(refusingWrites(this.data, this.refusal), keys, argv));
  }

  /** @param {string} channel @param {string} message */
  publish(channel, message) {
    const subscribers = this.channels.get(channel);
    for (const subscriber of subscribers ?? []) subscriber.hear(channel, message);
    return subscribers?.size ?? 0;
  }

  /** @param {string} channel */
  listeners(channel) {
    return this.channels.get(channel)?.size ?? 0;
  }
}

/**
 * Converts a script's return value to a reply: a table ends at its first nil, and numbers are truncated.
 *
 * @param {unknown} value
 * @returns {unknown}
 */
function answerOf(value) {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return Math.trunc(value);
  if (value === undefined || value === false) return null;
  if (value === true) return 1;
  if (!Array.isArray(value)) return /** @type {{ ok?: string }} */ (value).ok ?? null;
  const answer = [];
  for (let index = 1; index < value.length && value[index] !== undefined; index++) answer.push(answerOf(value[index]));
  return answer;
}
