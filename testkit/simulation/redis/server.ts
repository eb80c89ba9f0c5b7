import { createHash } from 'node:crypto';
import type { Machine } from '../world/machine.ts';
import { compileLua, type CompiledScript } from './lua.ts';
import { RedisData } from './data.ts';
import { optionsOf, refuse, refuseAny } from './refusals.ts';
import { refusingWrites, REPLIES, type Refusal } from './refused-writes.ts';

/** The part of the server's reply to INFO that never changes. */
const INFO = 'redis_version:7.0.15\r\nrole:master\r\nloading:0\r\n';

interface Known {
  lua: string;
  run: CompiledScript | undefined;
}

/** All scripts that any server was ever sent, by their digest. */
const known = new Map<string, Known>();
const digests = new Map<string, string>();

function digestOf(lua: string) {
  let digest = digests.get(lua);
  if (digest === undefined) {
    digest = createHash('sha1').update(lua).digest('hex');
    digests.set(lua, digest);
    known.set(digest, { lua, run: undefined });
  }
  return digest;
}

/** Of a command. */
export type Arg = string | number | undefined;

/** A connection that receives pub/sub messages. */
export interface Subscriber {
  hear(channel: string, message: string): void;
}

/** A Redis server that runs the library's own scripts. */
export class RedisServer {
  isUp = true;
  /** Why the server refuses writes, if it does. */
  refusal: Refusal | undefined;
  /** The time that each command argument takes on a connection, in ms. Lets callers overload the server. */
  argumentMs = 0;
  /** What INFO says about memory. No key is ever evicted, whatever it says. */
  memory = { maxmemory_policy: 'noeviction', maxmemory: 0, used_memory: 0, evicted_keys: 0 };
  data = new RedisData(this);
  scripts = new Set<string>();
  channels = new Map<string, Set<Subscriber>>();
  /** How far the server's wall clock has been stepped forward or back, in ms. */
  steppedMs = 0;
  machine: Machine;

  constructor(machine: Machine) {
    this.machine = machine;
  }

  /**
   * Updates the time that commands see. Nothing expires between two commands of one script.
   *
   * @param now in ms of true time
   */
  tick(now: number) {
    const us = Math.floor((this.machine.wallAt(now) + this.steppedMs) * 1_000);
    this.data.nowUs = us;
    this.data.nowMs = Math.floor(us / 1_000);
  }

  /**
   * Runs a command, and returns the reply as ioredis would.
   *
   * @param now in ms of true time
   * @throws the server's error reply, or a TypeError for anything unimplemented
   */
  run(name: string, args: readonly Arg[], now: number, connection: Subscriber) {
    switch (name.toLowerCase()) {
      case 'evalsha':
        if (!this.scripts.has(args[0] as string)) throw new Error('NOSCRIPT No matching script.');
        return this.#evaluate(args[0] as string, args, now);
      case 'eval': {
        const digest = digestOf(args[0] as string);
        this.scripts.add(digest);
        return this.#evaluate(digest, args, now);
      }
      case 'script': {
        if (String(args[0]).toUpperCase() !== 'LOAD' || args.length !== 2) refuse('SCRIPT', args[0]);
        const digest = digestOf(args[1] as string);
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
        for (const channel of args as string[]) {
          const subscribers = this.channels.get(channel) ?? new Set();
          this.channels.set(channel, subscribers.add(connection));
        }
        return args.length;
      default:
        return this.#runOnData(name.toUpperCase(), args, now);
    }
  }

  #runOnData(name: string, args: readonly Arg[], now: number) {
    if (typeof Reflect.get(this.data, name) !== 'function') refuse(name);
    this.tick(now);
    const command = Reflect.get(refusingWrites(this.data, this.refusal), name);
    return answerOf(command.apply(this.data, args.map(String)));
  }

  /** The Lua source of a script. */
  sourceOf(digest: string) {
    return known.get(digest)?.lua ?? '';
  }

  /** Removes the subscriptions of a closed connection. */
  forget(connection: Subscriber) {
    for (const [channel, subscribers] of this.channels) {
      if (subscribers.delete(connection) && subscribers.size === 0) this.channels.delete(channel);
    }
  }

  #evaluate(digest: string, args: readonly Arg[], now: number) {
    const script = known.get(digest) as Known;
    script.run ??= compileLua(script.lua);
    this.tick(now);
    const keys = [0];
    const count = Number(args[1]);
    for (let index = 2; index < 2 + count; index++) keys.push(args[index] as any);
    const argv: unknown[] = [0];
    for (let index = 2 + count; index < args.length; index++) argv.push(String(args[index] ?? ''));
    return answerOf(script.run(refusingWrites(this.data, this.refusal), keys, argv));
  }

  publish(channel: string, message: string) {
    const subscribers = this.channels.get(channel);
    for (const subscriber of subscribers ?? []) subscriber.hear(channel, message);
    return subscribers?.size ?? 0;
  }

  listeners(channel: string) {
    return this.channels.get(channel)?.size ?? 0;
  }
}

/** Converts a script's return value to a reply: a table ends at its first nil, and numbers are truncated. */
function answerOf(value: unknown): unknown {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return Math.trunc(value);
  if (value === undefined || value === false) return null;
  if (value === true) return 1;
  if (!Array.isArray(value)) return (value as { ok?: string }).ok ?? null;
  const answer = [];
  for (let index = 1; index < value.length && value[index] !== undefined; index++) answer.push(answerOf(value[index]));
  return answer;
}
