import { clientOf, grantedOn, holdersOn, waitersOn } from '../key-state.mjs';
import { Violation } from '../ledger.mjs';
import { World } from '../world/world.mjs';
import { faultyStore } from './faulty-store.mjs';
import { MixedCaller } from './mixed-caller.mjs';
import { COMMAND_TIMEOUT_MS, WaitingRules } from './waiting-rules.mjs';

/**
 * @typedef {import('../world/world.mjs').Node} Node
 * @typedef {import('./faulty-store.mjs').FaultyStore} FaultyStore
 */

const CHECK_EVERY_MS = 50;

/** When the key of an unconfirmed grant expires, in ms. A queue expires sooner. See docs/internals/protocol.md. */
const GRANT_KEY_MS = 8_000;

/** A world whose callers combine options at random, on one Redis or in memory. */
export class MixedWorld extends World {
  rules = new WaitingRules(this);
  /** When a store last answered a command for each key. @type {Map<string, number>} */
  lastCommandAt = new Map();
  /** The stores, keyed by node name. @type {Map<string, FaultyStore>} */
  #stores = new Map();
  /** @type {Set<string>} */
  #tokens = new Set();

  /** @param {ConstructorParameters<typeof World>} args */
  constructor(...args) {
    super(...args);
    this.mixed = /** @type {import('./plan.mjs').MixedPlan} */ (this.plan.mixed);
    this.on(this.environment, () => void this.#watch());
  }

  /** @override @param {string} name */
  connect(name) {
    const { library } = this;
    const logger = { warn: () => undefined };
    const [connection] = this.connections();
    const options = { connection, prefix: 'lock', commandTimeoutMs: COMMAND_TIMEOUT_MS, warnings: logger };
    const store = faultyStore(this, name, this.store ?? new library.RedisLockStore(options));
    this.#stores.set(name, store);
    return library.createLockClient({
      store,
      logger,
      commandTimeout: COMMAND_TIMEOUT_MS,
      backoff: { initial: 10, max: 100 },
      shutdown: { drain: 0 },
    });
  }

  /** @override @param {Node} node */
  begin(node) {
    for (let number = 1; number <= this.plan.callers; number++) {
      void new MixedCaller(this, node, `${node.name}, caller ${number}`).live();
    }
  }

  /** @override @param {Node} node */
  async closeNode(node) {
    this.rules.closedAt.set(node, this.scheduler.now);
    await super.closeNode(node);
    for (const [lock, owner] of this.rules.held) {
      if (owner === node && lock.held) this.violated(new Violation('shutdown', `${node.name} still has "${lock.key}"`));
    }
    await this.storeOf(node).close();
  }

  /** @param {Node} node */
  storeOf({ name }) {
    return /** @type {FaultyStore} */ (this.#stores.get(name));
  }

  /**
   * Checks that no token is used twice for a key, even by holders that share the key.
   *
   * @param {string} key
   * @param {number} token
   */
  checkUnique(key, token) {
    const what = `token ${token} of "${key}"`;
    if (this.#tokens.has(what)) this.violated(new Violation('order', `${what} is used twice`));
    this.#tokens.add(what);
  }

  /**
   * Until when the Redis keys of a free lock, or its queue in memory, may remain, if all of its waiters' clients have closed during a fault.
   *
   * @returns {[key: string, until: number][]}
   */
  abandonedKeys() {
    const [server] = this.servers;
    server?.tick(this.scheduler.now);
    const closed = this.rules.closedInFault.map(([node]) => this.storeOf(node).instance);
    return [...this.lastCommandAt].flatMap(([key, at]) => {
      const lock = `lock:{${key}}`;
      const waiters = server ? [...grantedOn(server, lock), ...waitersOn(server, lock)] : this.#waitersInMemory(key);
      const isAbandoned = waiters.length > 0 && waiters.every((member) => closed.includes(clientOf(member)));
      if (!isAbandoned || (server && holdersOn(server, lock).length > 0)) return [];
      return [lock, `${lock}:queue`, `${lock}:members`].map((name) => [name, at + GRANT_KEY_MS + 1]);
    });
  }

  /** @param {string} key @returns {string[]} */
  #waitersInMemory(key) {
    const { queues, shares } = /** @type {any} */ (this.store);
    return [...queues.waitersOf(key), ...shares.queues.waitersOf(key)].map(({ member }) => member);
  }

  async #watch() {
    while (!this.isClosing) {
      this.rules.checkDeadlines();
      await this.sleep(CHECK_EVERY_MS);
    }
  }
}
