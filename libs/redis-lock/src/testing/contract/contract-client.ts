import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { ForcedNotice, Grant, GrantInbox, LockStore } from '../../store/lock-store.js';
import { sleep, until } from './polling.js';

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
    await until('the grant is told', () => this.grants.length >= n);
    return this.grants[n - 1] ?? assert.fail(`grant ${n} was not told`);
  }

  /** Waits until a member hears that something was taken away from it. */
  async waitForForcedNotice(): Promise<ForcedNotice> {
    return until('the member is told what was taken away', () => this.forced[0] ?? false);
  }

  /** Expects no more than the first n grants. */
  async expectGrantCount(n: number): Promise<void> {
    await sleep(100);
    assert.equal(this.grants.length, n, 'each grant is told once, to the client of the member, and nothing else');
  }
}
