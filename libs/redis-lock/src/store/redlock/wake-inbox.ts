import { runInBackground } from '../../shared/async-context.js';
import type { Grant, GrantInbox, GrantListener } from '../lock-store.js';
import { RedisGrantInbox, type RedisGrantInboxOptions } from '../redis/grant-inbox.js';
import { dedupeWarnings } from '../redis/server/dedupe-warnings.js';
import type { ServerGroup } from './server-group.js';
import { time } from '../../shared/time.js';

/** How long to wait for the other servers after the first one reports that a lock is free, in ms. */
const COLLECT_MS = 10;

/** The servers that have notified a member that a lock is free. */
interface Hint {
  readonly servers: Set<object>;
  readonly timer: NodeJS.Timeout;
}

export interface WakeInboxOptions extends Omit<RedisGrantInboxOptions, 'servers' | 'listener'> {
  readonly group: ServerGroup;
  readonly listener: GrantListener;
}

/**
 * One client's channel on every server. It delivers no grants, because one server doesn't know the state of the others.
 * Instead, it wakes a member once a majority of the servers has named it as next, or after a short wait if fewer have.
 */
export class WakeInbox implements GrantInbox {
  /** Delivers no grants. */
  readonly usable = false;
  readonly wakes = true;
  private readonly inboxes: readonly RedisGrantInbox[];
  private readonly hints = new Map<string, Hint>();
  private openCount = 0;
  private wasOpened = false;

  constructor(private readonly options: WakeInboxOptions) {
    const listenerOf = (server: object): GrantListener => ({
      granted: (grant) => this.onHint(server, grant),
      forced: (notice) => options.listener.forced?.(notice),
      opened: () => this.onServerOpened(),
      refused: () => undefined,
    });
    const warnings = dedupeWarnings(options.warnings);
    this.inboxes = options.group.all.map(
      (servers) => new RedisGrantInbox({ ...options, warnings, servers, listener: listenerOf(servers) }),
    );
  }

  get generation(): number {
    return this.options.group.generation;
  }

  /** Whether so many servers refuse pub/sub that no majority can deliver messages. */
  get isRefused(): boolean {
    return this.inboxes.filter(({ usable }) => usable).length < this.options.group.majority;
  }

  open(): void {
    if (this.wasOpened) return;
    this.wasOpened = true;
    for (const inbox of this.inboxes) inbox.open();
  }

  async close(): Promise<void> {
    for (const { timer } of this.hints.values()) time.clearTimeout(timer);
    this.hints.clear();
    await Promise.all(this.inboxes.map(async (inbox) => inbox.close()));
  }

  private onServerOpened(): void {
    if (++this.openCount === this.options.group.majority) this.options.listener.opened();
  }

  /** Wakes a member once per release. A second message from one server is about the next release. */
  private onHint(server: object, { key, member }: Grant): void {
    const { group, listener } = this.options;
    const known = this.hints.get(member);
    if (known && !known.servers.has(server)) {
      if (known.servers.add(server).size === group.majority) listener.freed?.({ key, member });
      return;
    }
    time.clearTimeout(known?.timer);
    const servers = new Set([server]);
    const onTimeout = (): void => {
      this.hints.delete(member);
      if (servers.size < group.majority) listener.freed?.({ key, member });
    };
    this.hints.set(member, { servers, timer: runInBackground(() => time.setTimeout(onTimeout, COLLECT_MS).unref()) });
  }
}
