import type { LockAdmin, ForceCommand, ForceReply, ListCommand, ListReply, LockDescription } from '../lock-store.js';
import { isAboutForeign } from './connection/foreign-keys.js';
import type { Keeper } from './connection/redis-connection.js';
import type { Servers } from './connection/servers.js';
import { nextLocks, type NamedLocks } from './listing/lock-names.js';
import { tellAgain, withListeners, type Inboxes } from './notices.js';
import { namesOf, physicalKey } from './physical-key.js';
import { describeAllScript, describeScript, type NodeDescription } from './scripts/describe.js';
import { forceScript } from './scripts/force.js';
import type { Script } from './scripts/script.js';
import { shareForceScript } from './scripts/shares/force.js';

export const ADMIN_SCRIPTS = [describeScript, describeAllScript, forceScript, shareForceScript];

/** How many locks are described at once. With 100 waiters each, that takes Redis a few ms. */
const TOGETHER = 50;

export interface RedisAdminDeps {
  readonly servers: Servers;
  readonly prefix: string;
  readonly commandTimeoutMs: number;
  /** Runs a script on a lock's keys. */
  readonly run: <Args extends readonly unknown[], Reply>(
    script: Script<Args, Reply>,
    key: string,
    args: Args,
  ) => Promise<Reply>;
}

/** Shows who holds what in one Redis or Cluster, and takes locks away. */
export class RedisAdmin implements LockAdmin {
  constructor(private readonly deps: RedisAdminDeps) {}

  async describe(key: string): Promise<LockDescription> {
    const found = { key, ...(await this.deps.run(describeScript, key, [])) };
    const [description = found] = await withListeners(this.inboxes, [found]);
    return description;
  }

  async list(command: ListCommand): Promise<ListReply> {
    const { servers, prefix } = this.deps;
    const { keys, cursor, scans } = await nextLocks(await this.serversByName(command), prefix, command);
    const found = await Promise.all(batchesOf(keys).map(async (batch) => this.describeAll(batch)));
    const described = servers.isOne ? batchesOf(keys).length : keys.length;
    const listeners = found.flat().some(({ queued }) => queued > 0) ? this.keepers.length : 0;
    return {
      locks: await withListeners(this.inboxes, found.flat()),
      cursor,
      commands: scans + described + listeners,
    };
  }

  async listStored(command: ListCommand): Promise<Pick<NamedLocks, 'keys' | 'cursor'>> {
    return nextLocks(await this.serversByName(command), this.deps.prefix, command, ['answer', 'trace']);
  }

  async force({ key, member = '', by }: ForceCommand): Promise<ForceReply> {
    const { run } = this.deps;
    const args = [member, encodeURIComponent(by)] as const;
    const taken = (await run(forceScript, key, args)) ?? (await run(shareForceScript, key, args));
    const tell = async (who: string, wasQueued: boolean): Promise<boolean> =>
      tellAgain(this.inboxes, { key, member: who, by, wasQueued });
    const released = taken.released.map(async (holder) => ({ ...holder, told: await tell(holder.member, false) }));
    const removed = taken.wasQueued ? [member] : [];
    await Promise.all(removed.map(async (who) => tell(who, true)));
    return { released: await Promise.all(released), removed, limit: taken.limit, reopened: taken.reopened };
  }

  private async serversByName({ match = '*' }: ListCommand): Promise<Map<string, Keeper['server']>> {
    const { servers, prefix, commandTimeoutMs } = this.deps;
    if (this.keepers.length === 0) await servers.untilReady(match, commandTimeoutMs, physicalKey(prefix, match));
    return new Map(this.keepers.map(({ name, server }) => [name, server]));
  }

  private get inboxes(): Inboxes {
    return { servers: this.keepers.map(({ server }) => server), prefix: this.deps.prefix };
  }

  private get keepers(): readonly Keeper[] {
    return this.deps.servers.keepers(this.deps.prefix);
  }

  private async describeAll(keys: readonly string[]): Promise<LockDescription[]> {
    const { servers, prefix } = this.deps;
    const [first] = keys;
    if (first === undefined) return [];
    const together = servers.isOne ? servers.run(describeAllScript, first, namesOfAll(prefix, keys), []) : undefined;
    const answers = await together?.catch((error: unknown) => {
      // Unless the database has turned out to be sharded.
      if (servers.isOne) throw error;
    });
    const found = keys.map(async (key, index) => {
      const answer = answers?.[index];
      // One by one, it's clear what was wrong with it.
      if (!answer) return this.describeOurs(key);
      return isClosed(answer) ? [{ key, ...answer }] : [];
    });
    return (await Promise.all(found)).flat();
  }

  /** Nothing if the lock has ended in the meantime, or if it's something that only has the name of a lock. */
  private async describeOurs(key: string): Promise<LockDescription[]> {
    try {
      const found = await this.deps.run(describeScript, key, []);
      return isClosed(found) ? [{ key, ...found }] : [];
    } catch (error) {
      if (isAboutForeign(error)) return [];
      throw error;
    }
  }
}

/** Splits keys into those that are described together. */
export function batchesOf(keys: readonly string[]): string[][] {
  const count = Math.ceil(keys.length / TOGETHER);
  return Array.from({ length: count }, (_, index) => keys.slice(index * TOGETHER, (index + 1) * TOGETHER));
}

/** The names for {@link describeAllScript}. */
export function namesOfAll(prefix: string, keys: readonly string[]): [string, ...string[]] {
  return keys.flatMap((key) => namesOf(describeAllScript.keys, physicalKey(prefix, key))) as [string];
}

/** Whether anything keeps others out. */
export function isClosed({ holders, restMs, handedOff }: NodeDescription): boolean {
  return holders.length > 0 || restMs !== undefined || handedOff;
}
