import type * as port from '../../../libs/redis-lock/src/store/lock-store.js';
import type { MemoryLockStore } from '../../../libs/redis-lock/src/store/memory/memory.store.js';
import type { RedisLockStore } from '../../../libs/redis-lock/src/store/redis/redis.store.js';
import { reservedAfter } from '../../../libs/redis-lock/src/store/token-rationing.js';
import { minHoldLeaving, noticesFor } from './avoided-differences.js';
import { NEVER_ISSUED } from './paired-numbers.js';
import type { Kind } from './steps.js';

/** A method of a store, with the fields of its command. */
export interface Call {
  readonly method: 'acquire' | 'renew' | 'release' | 'reduce' | 'join' | 'handOff' | 'keep' | 'raiseFence' | 'force';
  readonly member?: string;
  readonly token?: number | undefined;
  readonly share?: port.Share | undefined;
  readonly queue?: port.QueueRequest | undefined;
  readonly successor?: port.Successor | undefined;
  /** Stands for `minHoldMs`: see `minHoldLeaving`. */
  readonly restMs?: number;
  readonly [field: string]: unknown;
}

interface Reply {
  readonly status?: string;
  readonly place?: port.QueuePlace;
  readonly successor?: { readonly status: string; readonly place?: port.QueuePlace };
  readonly [field: string]: unknown;
}

/** All that a store shows after some calls. */
export interface Report {
  readonly replies: readonly Reply[];
  readonly messages: readonly object[];
  readonly lock: port.LockDescription;
  readonly state: port.LockState;
  readonly stored: unknown;
}

export const KEY = 'k';

/** How far reserved numbers can take a token ahead of the clock in one run. */
export const MAX_LEAD_MS = 10;
/** The error of a division of µs since the epoch. */
const ROUNDING_MS = 0.01;

/** One store, with the messages that it has sent. */
export class WatchedStore {
  private readonly inboxes = new Map<string, port.GrantInbox>();
  private readonly messages: object[] = [];
  private latest = { token: 0, reserved: 0 };

  /** @param ageOf how long ago a token was issued, in ms, as this store calculates it */
  constructor(
    readonly store: MemoryLockStore | RedisLockStore,
    private readonly ageOf: (token: number) => number,
  ) {}

  async send({ method, restMs, ...fields }: Call): Promise<Reply> {
    const { store } = this;
    const minHold = restMs !== undefined && { minHoldMs: minHoldLeaving(restMs, this.ageOf(fields.token ?? 0)) };
    const command = { key: KEY, withinMs: 1_000, ...fields, ...minHold } as never;
    if (method === 'keep') return { isKept: await store.answers.keep(command) };
    if (method === 'raiseFence') return { token: await store.raiseFence(command) };
    if (method === 'handOff') return { isHandedOff: await store.handOff(command) };
    if (method === 'force') return { ...(await store.admin.force(command)) };
    const reply = await (method === 'renew' ? store.renew([command])[0] : store[method](command));
    return typeof reply === 'object' ? { ...reply } : { isDone: reply };
  }

  async toggleInbox(client: string): Promise<void> {
    const open = this.inboxes.get(client);
    if (this.inboxes.delete(client)) return open?.close();
    const inbox = this.store.grants(client, {
      granted: (grant) => this.messages.push(grant),
      forced: (notice) => this.messages.push(...noticesFor(this.store, notice)),
      opened() {},
      refused() {},
    });
    this.inboxes.set(client, inbox);
    inbox.open();
  }

  async report(replies: readonly Reply[], kind: Kind): Promise<Report> {
    const { store } = this;
    const [lock, state, stored] = await Promise.all([
      store.admin.describe(KEY),
      store.inspect(KEY),
      // To save time, the result and the fence aren't read after the frequent calls, whose replies have a status.
      kind === 'shared' ? store.holders(KEY) : !replies[0]?.status && this.readResultAndFence(),
    ]);
    this.checkNewTokens(lock);
    return { replies, messages: this.messages.splice(0), lock, state, stored };
  }

  private async readResultAndFence(): Promise<unknown> {
    const fence = this.send({ method: 'raiseFence', token: NEVER_ISSUED, keepMs: 1 });
    return Promise.all([fence, this.store.answers.read(KEY)]);
  }

  /** A new token follows the clock, and is above the numbers that are reserved for the last one. */
  private checkNewTokens({ holders }: port.LockDescription): void {
    const newHolders = holders.filter(({ token }) => token > this.latest.token);
    for (const { member, token, permits } of newHolders.toSorted((one, other) => one.token - other.token)) {
      if (token === this.latest.token) continue;
      if (token <= this.latest.token + this.latest.reserved) throw new Error(`${member} got the reserved ${token}`);
      const leadMs = -this.ageOf(token);
      if (leadMs < -ROUNDING_MS || leadMs > MAX_LEAD_MS) throw new Error(`${member}'s token leads by ${leadMs} ms`);
      const share = permits ? { permits, limit: permits } : undefined;
      this.latest = { token, reserved: reservedAfter({ member, token, share }) };
    }
  }
}
