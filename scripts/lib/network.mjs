import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from './free-port.mjs';
import { Lane } from './lane.mjs';

/**
 * @typedef {import('node:net').Socket} Socket
 * @typedef {'answers' | 'messages'} Replies What Redis says: answers to commands, and messages to a subscriber.
 * @typedef {'commands' | Replies} Traffic
 *
 * @typedef {object} Link A client's connection to the server.
 * @property {Socket} client
 * @property {Socket} upstream
 * @property {Replies | undefined} replies Undefined during the greeting, which is neither held nor lost.
 * @property {boolean} frozen Half open: nothing gets through any more, and neither side notices.
 */

/**
 * A proxy for a server of this machine, which breaks what a network breaks. Clients connect to `port`.
 * It works with any server, but tells kinds of traffic apart only for Redis.
 */
export class Network {
  /** @type {import('node:net').Server | undefined} */
  #server;
  /** @type {Set<Link>} */
  #links = new Set();
  /** @type {Set<Lane>} */
  #lanes = new Set();
  /** @type {Set<Traffic>} */
  #held = new Set();
  /** @type {Map<Traffic, () => number>} */
  #delays = new Map();
  /** @type {Map<Traffic, number>} */
  #counts = new Map();
  #targetPort;
  #laterPort;
  #isCut = false;
  #hangs = 0;
  #delayMs = 0;
  #answersToDrop = 0;
  #rewritten = (/** @type {Buffer} */ chunk) => chunk;

  /** Times delays by polling the clock, because a timer can be 1 ms off. That keeps a core busy. */
  isPrecise = false;

  /**
   * Called for each new connection. What it returns rewrites that connection's commands; see `service-profiles.mjs`.
   *
   * @type {() => (chunk: Buffer) => Buffer}
   */
  translator = () => (chunk) => chunk;

  /** @param {number} targetPort @param {number} port @param {number} [laterPort] */
  constructor(targetPort, port, laterPort = targetPort) {
    this.#targetPort = targetPort;
    this.#laterPort = laterPort;
    this.port = port;
  }

  /**
   * @param {number} targetPort
   * @param {number} [laterPort] where connections go that are made while there are others
   */
  static async to(targetPort, laterPort) {
    const network = new Network(targetPort, await freePort(), laterPort);
    await network.accept();
    return network;
  }

  get url() {
    return `redis://127.0.0.1:${this.port}`;
  }

  /**
   * How many clients are connected, or how many of them are sent this.
   *
   * @param {Replies} [replies]
   */
  count(replies) {
    return this.#linksWith(replies).length;
  }

  /**
   * Breaks all connections, and every new one, for a while.
   *
   * @overload
   * @param {number} ms
   * @returns {Promise<void>}
   */
  /**
   * Breaks all connections, or those that are sent this; new ones are welcome.
   *
   * @overload
   * @param {Replies} [replies]
   * @returns {void}
   */
  /** @param {number | Replies} [what] @returns {Promise<void> | void} */
  cut(what) {
    if (typeof what !== 'number') return this.#linksWith(what).forEach(({ client }) => client.destroy());
    this.#isCut = true;
    this.cut();
    return sleep(what).then(() => void (this.#isCut = false));
  }

  /**
   * Passes nothing on for a while, and everything afterwards: neither side learns of it.
   *
   * @param {number} ms
   */
  async hang(ms) {
    this.#hangs++;
    await sleep(ms);
    this.#hangs--;
    this.release();
  }

  /**
   * Makes each piece `delayMs` late for a while.
   *
   * @param {number} delayMs
   * @param {number} ms
   */
  async slowDown(delayMs, ms) {
    this.#delayMs = delayMs;
    await sleep(ms);
    this.#delayMs = 0;
  }

  /**
   * The connections that are there, or those that are sent this, stay open and pass nothing on any more.
   *
   * @param {Replies} [replies]
   */
  freeze(replies) {
    for (const link of this.#linksWith(replies)) link.frozen = true;
  }

  /** Sends new connections to another server, as a changed DNS name does. @param {number} port */
  pointAt(port) {
    this.#targetPort = this.#laterPort = port;
  }

  /** From now on nobody can connect (ECONNREFUSED); connections that are there stay. */
  refuse() {
    this.#server?.close();
    this.#server = undefined;
  }

  /** Takes connections again after `refuse`. */
  async accept() {
    if (this.#server) return;
    this.#server = createServer({ noDelay: true }, (client) => this.#join(client)).listen(this.port, '127.0.0.1');
    await once(this.#server, 'listening');
  }

  /**
   * Keeps some traffic here until `release`.
   *
   * @param {Traffic[]} traffic
   */
  hold(...traffic) {
    for (const each of traffic) this.#held.add(each);
  }

  /**
   * Sends on what was held, each connection's in its order.
   *
   * @param {Traffic[]} traffic
   */
  release(...traffic) {
    for (const each of traffic) this.#held.delete(each);
    for (const lane of this.#lanes) lane.flush();
  }

  /**
   * Makes one kind of traffic late from now on, by as many ms as it is told for each piece. A connection keeps its order,
   * so a piece also waits for those before it.
   *
   * @param {Traffic} traffic
   * @param {() => number} ms
   */
  delay(traffic, ms) {
    this.#delays.set(traffic, ms);
  }

  /**
   * Loses the next answer, as when a connection breaks between a command and its answer: it takes its connection with it.
   * What the server sends at once (the answers of a pipeline, most likely) counts as one.
   */
  dropAnswer() {
    this.#answersToDrop = 1;
  }

  /**
   * Puts one text for another in what the server says; both are of the same length.
   *
   * @param {string} from
   * @param {() => string} to
   */
  rewrite(from, to) {
    this.#rewritten = (chunk) => Buffer.from(chunk.toString('latin1').replaceAll(from, to), 'latin1');
  }

  /**
   * How many pieces of one kind were sent on.
   *
   * @param {Traffic} traffic
   */
  passed(traffic) {
    return this.#counts.get(traffic) ?? 0;
  }

  close() {
    this.refuse();
    for (const { client, upstream } of this.#links) for (const socket of [client, upstream]) socket.destroy();
  }

  /** @param {Replies} [replies] */
  #linksWith(replies) {
    const open = [...this.#links].filter(({ client }) => !client.destroyed);
    return open.filter((link) => replies === undefined || link.replies === replies);
  }

  /** @param {Socket} client */
  #join(client) {
    client.on('error', () => {});
    if (this.#isCut) {
      client.destroy();
      return;
    }
    const port = this.count() === 0 ? this.#targetPort : this.#laterPort;
    const upstream = connect({ port, host: '127.0.0.1', noDelay: true });
    /** @type {Link} */
    const link = { client, upstream, replies: undefined, frozen: false };
    const commands = this.#lane(link, upstream, () => 'commands');
    const replies = this.#lane(link, client, () => link.replies);
    this.#links.add(link);
    const translate = this.translator();
    client.on('data', (chunk) => {
      if (link.replies !== 'messages') link.replies = repliesTo(chunk) ?? link.replies;
      commands.push(translate(chunk));
    });
    upstream.on('data', (chunk) => {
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

  /**
   * While everything hangs or is slow, so does a goodbye: what was sent before it still arrives.
   *
   * @param {Socket} from
   * @param {Lane} lane
   * @param {() => unknown} tellOtherSide
   */
  #end(from, lane, tellOtherSide) {
    const end = () => {
      lane.close();
      this.#lanes.delete(lane);
      tellOtherSide();
    };
    if (from.readableEnded && (this.#hangs > 0 || this.#delayMs > 0)) lane.whenEmpty(end);
    else end();
  }

  /** @param {Link} link @param {Socket} to @param {() => Traffic | undefined} trafficNow */
  #lane(link, to, trafficNow) {
    /** @type {<T>(look: (traffic: Traffic) => T) => T | undefined} */
    const of = (look) => {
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
 * What Redis says from now on to whom this has told it; undefined for a greeting, which changes nothing.
 *
 * @param {Buffer} chunk
 * @returns {Replies | undefined}
 */
function repliesTo(chunk) {
  const commands = chunk.toString('latin1');
  if (/\r\nsubscribe\r\n/i.test(commands)) return 'messages';
  return /^\*\d+\r\n\$\d+\r\n(auth|client|hello|info|select)\r\n/i.test(commands) ? undefined : 'answers';
}
