import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { adaptScript } from '../../store/redis/capabilities/adapt-script.js';
import { sha1 } from '../../store/redis/scripts/script.js';
import { ScratchKeys } from '../doctor/probes/scratch-keys.js';
import type { Server } from '../doctor/server.js';
import type { Protocol } from './published-scripts.js';

/** What the rules need from a server: commands, pub/sub, and one of its slots if it belongs to a Cluster. */
export interface ServerConnection extends Pick<Server, 'call' | 'subscribe' | 'slot' | 'capabilities' | 'timeoutMs'> {
  /** Opens one more connection to the same server. */
  connectAgain(): Promise<Pick<Server, 'call' | 'close'>>;
}

export type Reply = readonly (string | number)[];

/** A lease that outlasts a rule, in ms. */
export const LEASE = 30_000;
/** Short enough to wait for, and long enough for a few commands on a busy machine. */
export const SHORT_LEASE = 2_000;
/** The value of `notAfterUs` for a command without a deadline. */
export const ANY_TIME = String(Number.MAX_SAFE_INTEGER);
/** Queue arguments for a new waiter whose inbox subscribers aren't counted, so that it's never skipped. */
export const UNCOUNTED = ['0', '!'] as const;
/** Queue arguments for a new waiter that is skipped if its inbox has no subscriber. */
export const COUNTED = ['0', ''] as const;

/** How long the counter of a rule lasts if it can't be deleted, in ms. */
const COUNTER_MS = 60_000;

/**
 * The lock on which one rule runs, under a prefix of its own. It acts like a client in another language, with only
 * docs/internals/protocol.md, the published scripts and a connection.
 */
export class TestLock {
  readonly keys: ScratchKeys;
  private memberCount = 0;
  private readonly cleanups: (() => Promise<void>)[] = [];
  /** The connections that take turns running scripts; see {@link spreadOverConnections}. */
  private readonly extraConnections: Pick<ServerConnection, 'call'>[] = [];

  constructor(
    readonly connection: ServerConnection,
    private readonly scripts: Protocol['scripts'],
    prefix: string,
  ) {
    this.keys = new ScratchKeys(connection, prefix, 'conformance');
  }

  /** Prepares the keys for a rule. */
  async open(): Promise<void> {
    await this.keys.createCounter(COUNTER_MS);
  }

  /** The name of a key, by its name in the scripts. */
  key(part: string): string {
    return this.keys.key(part);
  }

  /** Returns a new, unique member of a client. */
  member(client = 'a'): string {
    return `${client}#${++this.memberCount}`;
  }

  /** Sends a command about one of the keys. */
  call(command: string, part: string, ...args: readonly (string | number)[]): Promise<unknown> {
    return this.connection.call(command, this.key(part), ...args);
  }

  /** Runs a script with EVALSHA, and falls back to EVAL if the server doesn't have it. */
  async run(script: string, ...args: readonly (string | number)[]): Promise<unknown> {
    const published = this.scripts[script] ?? assert.fail(`there is no script ${script}`);
    // This prefix has no earlier tokens, and Redlock runs its scripts unmodified.
    const relays = this.connection.capabilities.relays && !script.startsWith('redlock/');
    const { lua, unwrap } = adaptScript(published, { ...this.connection.capabilities, relays, tokenFloor: 0 });
    const names = this.keys.scriptKeys(published.keys);
    const sender = this.extraConnections.shift() ?? this.connection;
    if (sender !== this.connection) this.extraConnections.push(sender);
    const reply = await sender.call('EVALSHA', sha1(lua), names.length, ...names, ...args).catch((error: Error) => {
      if (!error.message.startsWith('NOSCRIPT')) throw error;
      return sender.call('EVAL', lua, names.length, ...names, ...args);
    });
    // A failed PUBLISH is ignored here, because the rule notices the missing message.
    return unwrap(reply, (channel, message) => void sender.call('PUBLISH', channel, message).catch(() => undefined));
  }

  /** @param place the queue arguments, such as {@link COUNTED}. Without them, the member doesn't queue. */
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

  /** Queues a member behind the holder, and returns the reply. */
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

  /** Subscribes to a client's inbox. Returns a list that grows as messages arrive. */
  async subscribeToInbox(client: string, connection = this.connection): Promise<readonly string[]> {
    const messages: string[] = [];
    this.cleanups.push(await connection.subscribe(this.keys.inbox(client), (_, message) => messages.push(message)));
    return messages;
  }

  /** Spreads the following scripts over several connections, to expose a server that runs them concurrently. */
  async spreadOverConnections(connections: number): Promise<void> {
    const opened = await Promise.all(Array.from({ length: connections }, async () => this.connection.connectAgain()));
    this.extraConnections.push(...opened);
    this.cleanups.push(...opened.map((each) => async () => each.close()));
  }

  /**
   * Polls until a condition holds, and fails with `failureMessage` if it never does.
   * @param expectedMs how long that takes on a fast server. A slow server gets the command timeout on top.
   */
  async waitUntil(condition: () => boolean | Promise<boolean>, failureMessage: string, expectedMs = 0): Promise<void> {
    const end = performance.now() + expectedMs + this.connection.timeoutMs;
    for (; !(await condition()); await sleep(20)) assert.ok(performance.now() < end, failureMessage);
  }

  /** Closes the extra connections and deletes the keys. */
  async close(): Promise<void> {
    await Promise.allSettled(this.cleanups.map(async (cleanup) => cleanup()));
    await this.keys.remove();
  }
}
