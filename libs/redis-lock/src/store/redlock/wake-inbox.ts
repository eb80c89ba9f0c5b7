import { runOutsideContext } from '../../shared/async-context.js';
import type { Grant, GrantInbox, GrantListener } from '../lock-store.js';
import { RedisGrantInbox, type RedisGrantInboxOptions } from '../redis/grant-inbox.js';
import { onceEach } from '../redis/server/once-each.js';
import type { Nodes } from './nodes.js';
import { time } from '../../shared/time.js';

/** How long to wait for the other nodes after the first one reports that a lock is free, in ms. */
const TOGETHER_MS = 10;

/** How many nodes have told a member that a lock is free. */
interface Hint {
  nodes: number;
  readonly timer: NodeJS.Timeout;
}

export interface WakeInboxOptions extends Omit<RedisGrantInboxOptions, 'servers' | 'listener'> {
  readonly nodes: Nodes;
  readonly listener: GrantListener;
}

/**
 * One client's channel on every node. It grants nothing, because one node can't know what the others say. Instead, it
 * wakes the member that a majority of the nodes names as the next one, or fewer nodes after a short wait.
 */
export class WakeInbox implements GrantInbox {
  readonly usable = false;
  readonly wakes = true;
  private readonly inboxes: readonly RedisGrantInbox[];
  private readonly hints = new Map<string, Hint>();
  private opened = 0;
  private asked = false;

  constructor(private readonly options: WakeInboxOptions) {
    const listener: GrantListener = {
      granted: (grant) => this.hinted(grant),
      forced: (notice) => options.listener.forced?.(notice),
      opened: () => this.nodeOpened(),
      refused: () => undefined,
    };
    const warnings = onceEach(options.warnings);
    this.inboxes = options.nodes.all.map((servers) => new RedisGrantInbox({ ...options, warnings, servers, listener }));
  }

  get generation(): number {
    return this.options.nodes.generation;
  }

  /** Whether too few nodes may tell anybody anything. */
  get isRefused(): boolean {
    return this.inboxes.filter(({ usable }) => usable).length < this.options.nodes.majority;
  }

  open(): void {
    if (this.asked) return;
    this.asked = true;
    for (const inbox of this.inboxes) inbox.open();
  }

  async close(): Promise<void> {
    for (const { timer } of this.hints.values()) time.clearTimeout(timer);
    this.hints.clear();
    await Promise.all(this.inboxes.map(async (inbox) => inbox.close()));
  }

  private nodeOpened(): void {
    if (++this.opened === this.options.nodes.majority) this.options.listener.opened();
  }

  private hinted({ key, member }: Grant): void {
    const known = this.hints.get(member);
    if (known) {
      if (++known.nodes === this.options.nodes.majority) this.wake(key, member, known);
      return;
    }
    const hint: Hint = {
      nodes: 1,
      timer: runOutsideContext(() =>
        time
          .setTimeout(() => {
            this.hints.delete(member);
            if (hint.nodes < this.options.nodes.majority) this.wake(key, member, hint);
          }, TOGETHER_MS)
          .unref(),
      ),
    };
    this.hints.set(member, hint);
  }

  /** Wakes a member once. What other nodes say about the same release is ignored until the time is over. */
  private wake(key: string, member: string, hint: Hint): void {
    hint.nodes = Math.max(hint.nodes, this.options.nodes.majority);
    this.options.listener.freed?.({ key, member });
  }
}
