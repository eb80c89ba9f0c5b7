import { clientOf, grantedOn, holdersOn, waitersOn } from '../key-state.ts';
import { Violation } from '../ledger.ts';
import { World, type Node } from '../world/world.ts';
import { faultyStore, type FaultyStore } from './faulty-store.ts';
import { MixedCaller } from './mixed-caller.ts';
import type { MixedPlan } from './plan.ts';
import { COMMAND_TIMEOUT_MS, WaitingRules } from './waiting-rules.ts';

const CHECK_EVERY_MS = 50;

/** When the key of an unconfirmed grant expires, in ms. A queue expires sooner. See docs/internals/protocol.md. */
const GRANT_KEY_MS = 8_000;

/** A world whose callers combine options at random, on one Redis or in memory. */
export class MixedWorld extends World {
  rules = new WaitingRules(this);
  /** When a store last answered a command for each key. */
  lastCommandAt = new Map<string, number>();
  mixed;
  /** The stores, keyed by node name. */
  #stores = new Map<string, FaultyStore>();
  #tokens = new Set<string>();

  constructor(...args: ConstructorParameters<typeof World>) {
    super(...args);
    this.mixed = this.plan.mixed as MixedPlan;
    this.on(this.environment, () => void this.#watch());
  }

  override connect(name: string) {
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

  override begin(node: Node) {
    for (let number = 1; number <= this.plan.callers; number++) {
      void new MixedCaller(this, node, `${node.name}, caller ${number}`).live();
    }
  }

  override async closeNode(node: Node) {
    this.rules.closedAt.set(node, this.scheduler.now);
    await super.closeNode(node);
    for (const [lock, owner] of this.rules.held) {
      if (owner === node && lock.held) this.violated(new Violation('shutdown', `${node.name} still has "${lock.key}"`));
    }
    await this.storeOf(node).close();
  }

  storeOf({ name }: Node) {
    return this.#stores.get(name) as FaultyStore;
  }

  /** Checks that no token is used twice for a key, even by holders that share the key. */
  checkUnique(key: string, token: number) {
    const what = `token ${token} of "${key}"`;
    if (this.#tokens.has(what)) this.violated(new Violation('order', `${what} is used twice`));
    this.#tokens.add(what);
  }

  /**
   * Until when the Redis keys of a free lock, or its queue in memory, may remain, if all of its waiters' clients have closed during a fault.
   */
  abandonedKeys(): [key: string, until: number][] {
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

  #waitersInMemory(key: string): string[] {
    const { queues, shares } = this.store as any;
    return [...queues.waitersOf(key), ...shares.queues.waitersOf(key)].map(({ member }) => member);
  }

  async #watch() {
    while (!this.isClosing) {
      this.rules.checkDeadlines();
      await this.sleep(CHECK_EVERY_MS);
    }
  }
}
