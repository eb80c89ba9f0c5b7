import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { adaptScript } from '../../store/redis/capabilities/adapt-script.js';
import { slotOf, tagOf } from '../../store/redis/connection/hash-slots.js';
import { sha1 } from '../../store/redis/scripts/script.js';
import type { Server } from '../doctor/server.js';
import type { Protocol } from './published-scripts.js';

/** What the rules need of a server: commands, messages, and one of its slots if it belongs to a Cluster. */
export interface ServerConnection extends Pick<Server, 'call' | 'subscribe' | 'slot' | 'capabilities' | 'timeoutMs'> {
  /** Opens one more connection to the same server. */
  connectAgain(): Promise<Pick<Server, 'call' | 'close'>>;
}

export type Reply = readonly (string | number)[];

/** A lease that outlasts a rule, in ms. */
export const LEASE = 30_000;
/** Short enough to wait for, and long enough for a few commands on a busy machine. */
export const SHORT_LEASE = 2_000;
/** What `notAfterUs` is if a command may run at any time. */
export const ANY_TIME = String(Number.MAX_SAFE_INTEGER);
/** A member's place in the queue: a new one, for a client whose inbox can't be seen, so that it's never passed over. */
export const UNCOUNTED = ['0', '!'] as const;
/** The same for a client whose inbox is counted. */
export const COUNTED = ['0', ''] as const;

/** How long the counter of a rule lasts if it can't be deleted, in ms. */
const COUNTER_MS = 60_000;

/**
 * One lock under a prefix of its own, and a client that has only docs/protocol.md, the published scripts and a
 * connection.
 */
export class TestLock {
  /** The prefix of this lock alone. It begins with that of the locks, so the same permissions apply. */
  readonly prefix: string;
  private memberCount = 0;
  private readonly names = new Set<string>();
  private readonly cleanups: (() => Promise<void>)[] = [];
  /** The connections that run scripts, in turn. */
  private readonly extraConnections: Pick<ServerConnection, 'call'>[] = [];

  constructor(
    readonly connection: ServerConnection,
    private readonly scripts: Protocol['scripts'],
    prefix: string,
  ) {
    this.prefix = `${prefix}:conformance-${randomBytes(8).toString('hex')}`;
  }

  /** Lets the counter expire by itself, which that of real locks doesn't. */
  async open(): Promise<void> {
    await this.call('SET', 'fence', 1, 'PX', COUNTER_MS);
  }

  /** The name of a key, by its name in the scripts. */
  key(part: string): string {
    const tag = this.connection.slot === undefined ? 'lock' : tagOf(this.connection.slot);
    const fence = `${this.prefix}:fence${this.connection.capabilities.perSlot ? `:{${tagOf(slotOf(tag))}}` : ''}`;
    const name = part === 'fence' ? fence : `${this.prefix}:{${tag}}${part === 'lock' ? '' : `:${part}`}`;
    this.names.add(name);
    return name;
  }

  /** A member that nobody else is. */
  member(client = 'a'): string {
    return `${client}#${++this.memberCount}`;
  }

  /** Sends a command about one of the keys. */
  call(command: string, part: string, ...args: readonly (string | number)[]): Promise<unknown> {
    return this.connection.call(command, this.key(part), ...args);
  }

  /** Runs a script by its digest, and sends it in full where the server doesn't know it. */
  async run(script: string, ...args: readonly (string | number)[]): Promise<unknown> {
    const published = this.scripts[script] ?? assert.fail(`there is no script ${script}`);
    const { keys } = published;
    // This prefix has no earlier tokens, and Redlock runs its scripts as they are.
    const relays = this.connection.capabilities.relays && !script.startsWith('redlock/');
    const { lua, unwrap } = adaptScript(published, { ...this.connection.capabilities, relays, tokenFloor: 0 });
    const names = (keys.length > 0 ? keys : ['lock']).map((part) => this.key(part));
    const sender = this.extraConnections.shift() ?? this.connection;
    if (sender !== this.connection) this.extraConnections.push(sender);
    const reply = await sender.call('EVALSHA', sha1(lua), names.length, ...names, ...args).catch((error: Error) => {
      if (!error.message.startsWith('NOSCRIPT')) throw error;
      return sender.call('EVAL', lua, names.length, ...names, ...args);
    });
    // A rule notices a message that doesn't arrive.
    return unwrap(reply, (channel, message) => void sender.call('PUBLISH', channel, message).catch(() => undefined));
  }

  /** @param place where the member queues, such as {@link COUNTED}. If absent, it doesn't. */
  async acquire(member: string, leaseMs = LEASE, ...place: readonly [] | readonly [string, string]): Promise<Reply> {
    const reply = (await this.run('acquire', member, leaseMs, ANY_TIME, ...place)) as Reply | string;
    return typeof reply === 'string' ? ['acquired', reply, leaseMs] : reply;
  }

  /** Acquires the lock, which must be free, and returns the token. */
  async acquireFree(member: string, leaseMs = LEASE): Promise<string> {
    const [status, token] = await this.acquire(member, leaseMs);
    assert.equal(status, 'acquired', 'a free lock is refused');
    return String(token);
  }

  /** Queues a member behind the holder, and returns the answer. */
  async queue(member: string, place: typeof COUNTED | typeof UNCOUNTED): Promise<Reply> {
    const reply = await this.acquire(member, LEASE, ...place);
    assert.equal(reply[0], 'held', 'a held lock is granted again');
    return reply;
  }

  async release(member: string, token: string, minHoldMs = 0): Promise<Reply> {
    const reply = (await this.run('release', member, token, minHoldMs)) as Reply | string;
    return typeof reply === 'string' ? [reply] : reply;
  }

  /** The member that holds the lock, and its token. */
  async holder(): Promise<readonly [member: string, token: string]> {
    const reply = (await this.run('inspect')) as Reply | null;
    const [, member = '', token = ''] = /^(.*)\/(\d+)$/.exec(String(reply?.[1] ?? '')) ?? [];
    return [member, token];
  }

  /** Subscribes to a client's inbox. The messages appear in the list that is returned. */
  async subscribeToInbox(client: string, connection = this.connection): Promise<readonly string[]> {
    const messages: string[] = [];
    this.cleanups.push(
      await connection.subscribe(`${this.prefix}:inbox:${client}`, (_, message) => messages.push(message)),
    );
    return messages;
  }

  /** Spreads what follows over so many connections: a server may run their scripts at the same time. */
  async spreadOverConnections(connections: number): Promise<void> {
    const opened = await Promise.all(Array.from({ length: connections }, async () => this.connection.connectAgain()));
    this.extraConnections.push(...opened);
    this.cleanups.push(...opened.map((each) => async () => each.close()));
  }

  /**
   * Waits until something is so.
   * @param failureMessage what is wrong if it never is.
   * @param expectedMs how long it takes on a quick server. A slow one may take as long for it as for any answer.
   */
  async waitUntil(condition: () => boolean | Promise<boolean>, failureMessage: string, expectedMs = 0): Promise<void> {
    const end = performance.now() + expectedMs + this.connection.timeoutMs;
    for (; !(await condition()); await sleep(20)) assert.ok(performance.now() < end, failureMessage);
  }

  /** Leaves nothing behind. */
  async close(): Promise<void> {
    await Promise.allSettled(this.cleanups.map(async (end) => end()));
    await Promise.allSettled([...this.names].map(async (name) => this.connection.call('DEL', name)));
  }
}
