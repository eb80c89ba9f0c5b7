import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../servers/free-port.ts';
import { Lane } from './lane.ts';

/** What Redis sends: replies to commands, and messages to a subscriber. */
type Replies = 'answers' | 'messages';

type Traffic = 'commands' | Replies;

/** A client's connection to the server. */
interface Link {
  client: Socket;
  upstream: Socket;
  /** Undefined during the handshake, which is never held or dropped. */
  replies: Replies | undefined;
  /** Half open: nothing gets through any more, and neither side notices. */
  frozen: boolean;
}

/**
 * A proxy that injects network faults in front of a local server. Clients connect to `port`. It works with any server,
 * but distinguishes kinds of traffic only for Redis.
 */
export class Network {
  port: number;
  #server: Server | undefined;
  #links = new Set<Link>();
  #lanes = new Set<Lane>();
  #held = new Set<Traffic>();
  #delays = new Map<Traffic, () => number>();
  #counts = new Map<Traffic, number>();
  #targetPort;
  #laterPort;
  #isCut = false;
  #hangs = 0;
  #delayMs = 0;
  #answersToDrop = 0;
  #rewritten = (chunk: Buffer) => chunk;

  /** Times delays by polling the clock, because a timer can be 1 ms off. That keeps a core busy. */
  isPrecise = false;

  /** Called for each new connection. Returns a function that rewrites its commands; see `service-profiles.ts`. */
  translator: () => (chunk: Buffer) => Buffer = () => (chunk) => chunk;

  constructor(targetPort: number, port: number, laterPort: number = targetPort) {
    this.#targetPort = targetPort;
    this.#laterPort = laterPort;
    this.port = port;
  }

  /** @param laterPort the target for a new connection while another one is open */
  static async to(targetPort: number, laterPort?: number) {
    const network = new Network(targetPort, await freePort(), laterPort);
    await network.accept();
    return network;
  }

  get url() {
    return `redis://127.0.0.1:${this.port}`;
  }

  /** Counts all open connections, or only those that receive the given kind of `replies`. */
  count(replies?: Replies) {
    return this.#linksWith(replies).length;
  }

  /** Drops all connections, and keeps dropping new ones for `ms`. */
  cut(ms: number): Promise<void>;
  /** Drops all connections, or only those that receive the given kind of `replies`. It still accepts new ones. */
  cut(replies?: Replies): void;
  cut(what?: number | Replies): Promise<void> | void {
    if (typeof what !== 'number') return this.#linksWith(what).forEach(({ client }) => client.destroy());
    this.#isCut = true;
    this.cut();
    return sleep(what).then(() => void (this.#isCut = false));
  }

  /** Buffers all traffic for `ms`, then forwards it. Neither side gets an error. */
  async hang(ms: number) {
    this.#hangs++;
    await sleep(ms);
    this.#hangs--;
    this.release();
  }

  /** Delays each chunk by `delayMs` for the next `ms`. */
  async slowDown(delayMs: number, ms: number) {
    this.#delayMs = delayMs;
    await sleep(ms);
    this.#delayMs = 0;
  }

  /**
   * Stops forwarding on existing connections but leaves them open. `replies` limits this to connections of that kind.
   */
  freeze(replies?: Replies) {
    for (const link of this.#linksWith(replies)) link.frozen = true;
  }

  /** Sends new connections to another server, as a changed DNS name does. */
  pointAt(port: number) {
    this.#targetPort = this.#laterPort = port;
  }

  /** Refuses new connections (ECONNREFUSED). Existing connections stay open. */
  refuse() {
    this.#server?.close();
    this.#server = undefined;
  }

  /** Accepts connections again after `refuse`. */
  async accept() {
    if (this.#server) return;
    this.#server = createServer({ noDelay: true }, (client) => this.#join(client)).listen(this.port, '127.0.0.1');
    await once(this.#server, 'listening');
  }

  /** Buffers the given kinds of traffic until `release`. */
  hold(...traffic: Traffic[]) {
    for (const each of traffic) this.#held.add(each);
  }

  /** Forwards the buffered traffic, preserving the order within each connection. */
  release(...traffic: Traffic[]) {
    for (const each of traffic) this.#held.delete(each);
    for (const lane of this.#lanes) lane.flush();
  }

  /**
   * Delays each chunk of one kind of traffic by `ms()` from now on. Order is preserved within a connection, so a chunk
   * also waits for earlier chunks.
   */
  delay(traffic: Traffic, ms: () => number) {
    this.#delays.set(traffic, ms);
  }

  /**
   * Drops the next reply and closes its connection, as if the connection broke between a command and its reply. Replies
   * that arrive in one chunk, as a pipeline's usually do, count as one.
   */
  dropAnswer() {
    this.#answersToDrop = 1;
  }

  /** Replaces `from` with `to()` in everything that the server sends. Both strings must have the same length. */
  rewrite(from: string, to: () => string) {
    this.#rewritten = (chunk) => Buffer.from(chunk.toString('latin1').replaceAll(from, to), 'latin1');
  }

  /** How many chunks of one kind have been forwarded. */
  passed(traffic: Traffic) {
    return this.#counts.get(traffic) ?? 0;
  }

  close() {
    this.refuse();
    for (const { client, upstream } of this.#links) for (const socket of [client, upstream]) socket.destroy();
  }

  #linksWith(replies?: Replies) {
    const open = [...this.#links].filter(({ client }) => !client.destroyed);
    return open.filter((link) => replies === undefined || link.replies === replies);
  }

  #join(client: Socket) {
    client.on('error', () => {});
    if (this.#isCut) {
      client.destroy();
      return;
    }
    const port = this.count() === 0 ? this.#targetPort : this.#laterPort;
    const upstream = connect({ port, host: '127.0.0.1', noDelay: true });
    const link: Link = { client, upstream, replies: undefined, frozen: false };
    const commands = this.#lane(link, upstream, () => 'commands');
    const replies = this.#lane(link, client, () => link.replies);
    this.#links.add(link);
    const translate = this.translator();
    client.on('data', (chunk: Buffer) => {
      if (link.replies !== 'messages') link.replies = repliesTo(chunk) ?? link.replies;
      commands.push(translate(chunk));
    });
    upstream.on('data', (chunk: Buffer) => {
      if (link.replies === 'answers' && this.#answersToDrop > 0) {
        this.#answersToDrop--;
        client.destroy();
      } else replies.push(this.#rewritten(chunk));
    });
    client.once('close', () => {
      replies.close();
      // The server does not notice that a half-open connection has ended.
      this.#end(client, commands, () => link.frozen || upstream.destroy());
    });
    upstream
      .on('error', () => {})
      .once('close', () =>
        this.#end(upstream, replies, () => {
          this.#links.delete(link);
          if (!link.frozen) client.destroy();
        }),
      );
  }

  /** During `hang` or `slowDown`, a graceful close is delayed too, so that data sent before it still arrives. */
  #end(from: Socket, lane: Lane, tellOtherSide: () => unknown) {
    const end = () => {
      lane.close();
      this.#lanes.delete(lane);
      tellOtherSide();
    };
    if (from.readableEnded && (this.#hangs > 0 || this.#delayMs > 0)) lane.whenEmpty(end);
    else end();
  }

  #lane(link: Link, to: Socket, trafficNow: () => Traffic | undefined) {
    const of: <T>(look: (traffic: Traffic) => T) => T | undefined = (look) => {
      const traffic = trafficNow();
      return traffic && look(traffic);
    };
    const lane = new Lane({
      isHeld: () => this.#hangs > 0 || (of((traffic) => this.#held.has(traffic)) ?? false),
      isPrecise: () => this.isPrecise,
      delayMs: () => this.#delayMs + (of((traffic) => this.#delays.get(traffic)?.()) ?? 0),
      send: (chunk) => {
        if (link.frozen || to.destroyed) return;
        of((traffic) => this.#counts.set(traffic, this.passed(traffic) + 1));
        to.write(chunk);
      },
    });
    this.#lanes.add(lane);
    return lane;
  }
}

/**
 * Returns the kind of replies that a connection receives after it sends `chunk`. Returns undefined for a handshake
 * command, which doesn't change the kind.
 */
function repliesTo(chunk: Buffer): Replies | undefined {
  const commands = chunk.toString('latin1');
  if (/\r\nsubscribe\r\n/i.test(commands)) return 'messages';
  return /^\*\d+\r\n\$\d+\r\n(auth|client|hello|info|select)\r\n/i.test(commands) ? undefined : 'answers';
}
