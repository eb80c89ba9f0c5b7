import type { LockAdmin, ForceCommand, ForceReply, ListCommand, ListReply, LockDescription } from '../lock-store.js';
import { isForeignDataError } from './errors/foreign-data.js';
import type { LockServer } from './connection/redis-connection.js';
import type { Servers } from './connection/servers.js';
import { scanLocks, type ScanPage } from './listing/scan-locks.js';
import { withListeners, resendForcedNotices, type Inboxes } from './admin-inboxes.js';
import { toScriptKeys, physicalKey } from './physical-key.js';
import { describeAllScript, describeScript, type ServerDescription } from './scripts/describe.js';
import { forceScript } from './scripts/force.js';
import type { Script } from './scripts/script.js';
import { shareForceScript } from './scripts/shares/force.js';

export const ADMIN_SCRIPTS = [describeScript, describeAllScript, forceScript, shareForceScript];

/** How many locks one script describes. With 100 waiters each, that takes Redis a few ms. */
const DESCRIBE_BATCH_SIZE = 50;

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

/** Lists, describes and force-releases the locks in one Redis or Cluster. */
export class RedisAdmin implements LockAdmin {
  constructor(private readonly deps: RedisAdminDeps) {}

  async describe(key: string): Promise<LockDescription> {
    const found = { key, ...(await this.deps.run(describeScript, key, [])) };
    const [description = found] = await withListeners(this.inboxes, [found]);
    return description;
  }

  async list(command: ListCommand): Promise<ListReply> {
    const { servers, prefix } = this.deps;
    const { keys, cursor, scans } = await scanLocks(await this.serversByName(command), prefix, command);
    const found = await Promise.all(toBatches(keys).map(async (batch) => this.describeAll(batch)));
    const describeCommands = servers.isSingleServer ? toBatches(keys).length : keys.length;
    const pubsubCommands = found.flat().some(({ queued }) => queued > 0) ? this.lockServers.length : 0;
    return {
      locks: await withListeners(this.inboxes, found.flat()),
      cursor,
      commands: scans + describeCommands + pubsubCommands,
    };
  }

  async listStored(command: ListCommand): Promise<Pick<ScanPage, 'keys' | 'cursor'>> {
    return scanLocks(await this.serversByName(command), this.deps.prefix, command, ['answer', 'trace']);
  }

  async force({ key, member = '', by }: ForceCommand): Promise<ForceReply> {
    const { run } = this.deps;
    const args = [member, encodeURIComponent(by)] as const;
    const outcome = (await run(forceScript, key, args)) ?? (await run(shareForceScript, key, args));
    const notified = await resendForcedNotices(this.inboxes, { key, member, by }, outcome.released, outcome.wasQueued);
    return { ...notified, limit: outcome.limit, reopened: outcome.reopened };
  }

  private async serversByName({ match = '*' }: ListCommand): Promise<Map<string, LockServer['server']>> {
    const { servers, prefix, commandTimeoutMs } = this.deps;
    if (this.lockServers.length === 0) await servers.untilReady(match, commandTimeoutMs, physicalKey(prefix, match));
    return new Map(this.lockServers.map(({ name, server }) => [name, server]));
  }

  private get inboxes(): Inboxes {
    return { servers: this.lockServers.map(({ server }) => server), prefix: this.deps.prefix };
  }

  private get lockServers(): readonly LockServer[] {
    return this.deps.servers.lockServers();
  }

  private async describeAll(keys: readonly string[]): Promise<LockDescription[]> {
    const { servers, prefix } = this.deps;
    const [first] = keys;
    if (first === undefined) return [];
    const batchReply = servers.isSingleServer
      ? servers.run(describeAllScript, first, toDescribeAllKeys(prefix, keys), [])
      : undefined;
    const replies = await batchReply?.catch((error: unknown) => {
      // If the database has turned out to be sharded, describe the locks one by one instead.
      if (servers.isSingleServer) throw error;
    });
    const found = keys.map(async (key, index) => {
      const reply = replies?.[index];
      // Describing the lock by itself reveals why it failed in the batch.
      if (!reply) return this.describeIfLocked(key);
      return isLocked(reply) ? [{ key, ...reply }] : [];
    });
    return (await Promise.all(found)).flat();
  }

  /** Returns nothing if the lock has ended in the meantime, or if its key contains foreign data. */
  private async describeIfLocked(key: string): Promise<LockDescription[]> {
    try {
      const found = await this.deps.run(describeScript, key, []);
      return isLocked(found) ? [{ key, ...found }] : [];
    } catch (error) {
      if (isForeignDataError(error)) return [];
      throw error;
    }
  }
}

/** Splits keys into the batches that one script describes. */
export function toBatches(keys: readonly string[]): string[][] {
  const count = Math.ceil(keys.length / DESCRIBE_BATCH_SIZE);
  return Array.from({ length: count }, (_, index) =>
    keys.slice(index * DESCRIBE_BATCH_SIZE, (index + 1) * DESCRIBE_BATCH_SIZE),
  );
}

/** The KEYS for {@link describeAllScript}. */
export function toDescribeAllKeys(prefix: string, keys: readonly string[]): [string, ...string[]] {
  return keys.flatMap((key) => toScriptKeys(describeAllScript.keys, physicalKey(prefix, key))) as [string];
}

/** Whether the key is held, in cooldown, or handed off. */
export function isLocked({ holders, restMs, handedOff }: ServerDescription): boolean {
  return holders.length > 0 || restMs !== undefined || handedOff;
}
