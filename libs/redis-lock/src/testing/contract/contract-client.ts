import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { ForcedNotice, Grant, GrantInbox, LockStore } from '../../store/lock-store.js';
import { sleep } from '../../shared/time.js';
import { until } from './polling.js';

/** A client of the store. It names its members, and records what its inbox receives. */
export class ContractClient {
  readonly instance = `client-${randomUUID()}`;
  readonly inbox: GrantInbox;
  readonly grants: Grant[] = [];
  readonly forced: ForcedNotice[] = [];
  opened = 0;
  private refused = false;
  private members = 0;

  constructor(store: LockStore) {
    this.inbox = store.grants(this.instance, {
      granted: (grant) => this.grants.push(grant),
      forced: (notice) => this.forced.push(notice),
      opened: () => this.opened++,
      refused: () => (this.refused = true),
    });
  }

  member(): string {
    return `${this.instance}#${++this.members}`;
  }

  /** Opens the inbox. Returns false if that isn't possible. */
  async open(): Promise<boolean> {
    const before = this.opened;
    this.inbox.open();
    await until('the inbox is open', () => this.opened > before || this.refused || !this.inbox.usable);
    return this.inbox.usable && !this.refused;
  }

  /** Waits for the nth grant and returns it. */
  async waitForGrant(n = 1): Promise<Grant> {
    await until('the grant has arrived', () => this.grants.length >= n);
    return this.grants[n - 1] ?? assert.fail(`grant ${n} did not arrive`);
  }

  /** Waits for the notice that a member was force-released or removed from the queue. */
  async waitForForcedNotice(): Promise<ForcedNotice> {
    return until('the notice of the forced release has arrived', () => this.forced[0] ?? false);
  }

  /** Expects that exactly n grants have arrived, after giving further ones time to arrive. */
  async expectGrantCount(n: number): Promise<void> {
    await sleep(100);
    assert.equal(this.grants.length, n, 'each grant is delivered once, and only to the client of its member');
  }
}
