import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type {
  AcquiredReply,
  AcquireReply,
  HeldReply,
  LockAdmin,
  LockState,
  LockStore,
  QueuePlace,
  QueueRequest,
  ReleaseCommand,
  ReleaseReply,
  RenewReply,
  Share,
} from '../../store/lock-store.js';
import { ContractClient } from './contract-client.js';
import { sleep } from '../../shared/time.js';
import { until } from './polling.js';

export const LEASE = 30_000;
/** Short enough to wait for, and long enough for a few commands on a busy machine. */
export const SHORT = 2_000;
/** `SHORT` as a difference of fencing tokens, which count µs, less a margin for the rounding of two clocks. */
export const SHORT_US = (SHORT - 10) * 1_000;

/** How often steps are tried that a stall has spoiled. */
const TRIES = 3;

export interface Attempt {
  readonly leaseMs?: number;
  readonly key?: string;
  readonly queue?: QueueRequest;
  readonly share?: Share;
}

export type QueuedReply = HeldReply & { readonly place: QueuePlace };

/** Sends commands to the store under test, for a key that no other check uses. */
export class StoreHarness {
  key = newKey();
  private readonly clients: ContractClient[] = [];

  constructor(readonly store: LockStore) {}

  /** The store's admin capability. Fails the check if it has none. */
  get admin(): LockAdmin {
    return this.store.admin ?? assert.fail('this store has no admin');
  }

  /** A harness for the same store with a different key. */
  withNewKey(): StoreHarness {
    return new StoreHarness(this.store);
  }

  /**
   * Runs steps that must end before a `SHORT` lease or cooldown does. If they fail after that much time has really
   * passed, the store may be right, so they start again with a new key.
   */
  async withinShort<T>(steps: (startedAt: number) => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      const startedAt = Date.now();
      try {
        return await steps(startedAt);
      } catch (error) {
        if (tries === TRIES || !hasShortPassed(startedAt)) throw error;
        this.key = newKey();
      }
    }
  }

  /** A client whose inbox is open. */
  async client(): Promise<ContractClient> {
    const client = this.closedClient();
    assert.ok(await client.open(), "the inbox can be opened; if it never can, declare that the store lacks ['queue']");
    return client;
  }

  /** A client that hasn't opened its inbox. */
  closedClient(): ContractClient {
    const client = new ContractClient(this.store);
    this.clients.push(client);
    return client;
  }

  async close(): Promise<void> {
    await Promise.all(this.clients.map(async ({ inbox }) => inbox.close()));
  }

  acquire(member: string, { leaseMs = LEASE, key = this.key, queue, share }: Attempt = {}): Promise<AcquireReply> {
    return this.store.acquire({ key, member, leaseMs, share, withinMs: 10_000, ...(queue && { queue }) });
  }

  async acquireEventually(member: string): Promise<AcquiredReply> {
    for (let attempt = 0; attempt < 1_000; attempt++) {
      const reply = await this.acquire(member);
      if (reply.status === 'acquired') return reply;
      await sleep(Math.max(1, Math.min(50, reply.remainingMs)));
    }
    return assert.fail('the key did not become free');
  }

  /** Queues a member behind the holder. */
  async enqueue(member: string, queue: QueueRequest = {}): Promise<QueuedReply> {
    return expectQueued(await this.acquire(member, { queue }));
  }

  release(member: string, command: Partial<ReleaseCommand> = {}): Promise<ReleaseReply> {
    return this.store.release({ key: this.key, member, minHoldMs: 0, ...command });
  }

  /** Releases the key without a successor, which must free it. */
  async free(member: string): Promise<void> {
    assert.deepEqual(await this.release(member), { status: 'released' });
  }

  renew(member: string, token: number, leaseMs = LEASE, share?: Share): Promise<RenewReply> {
    const [reply] = this.store.renew([{ key: this.key, member, token, leaseMs, share }]);
    return reply ?? assert.fail('one promise for each command');
  }

  /** Joins the lock that another member holds under this token. */
  join(member: string, token: number, leaseMs = LEASE): Promise<RenewReply> {
    return this.store.join?.({ key: this.key, member, token, leaseMs }) ?? assert.fail('this store has no join');
  }

  handOff(member: string, token: number, keepMs: number): Promise<boolean> {
    const command = { key: this.key, member, token, keepMs };
    return this.store.handOff?.(command) ?? assert.fail('a store that has join has handOff as well');
  }

  /** Makes the store grant the free key to a member, and returns the token. The queue must be empty beforehand. */
  async grantTo(member: string, ...behind: string[]): Promise<number> {
    expectAcquired(await this.acquire('former#1'));
    for (const each of [member, ...behind]) await this.enqueue(each);
    await this.free('former#1');
    const state = await this.holder();
    assert.equal(state.holder, member, 'the first in the queue is granted the lock');
    return state.token;
  }

  async holder(): Promise<HeldReply> {
    const state = await this.store.inspect(this.key);
    return state.status === 'held' ? state : assert.fail('the key is free');
  }

  async isFree(): Promise<boolean> {
    return (await this.store.inspect(this.key)).status === 'free';
  }

  async untilFree(): Promise<void> {
    await this.until((state) => state.status === 'free');
  }

  async untilRemaining(ms: number): Promise<void> {
    await this.until((state) => state.status === 'free' || state.remainingMs <= ms);
  }

  private async until(reached: (state: LockState) => boolean): Promise<void> {
    await until('the lease has run down', async () => reached(await this.store.inspect(this.key)), 10_000);
  }
}

function newKey(): string {
  return `contract-${randomUUID()}`;
}

/** Whether `SHORT` has passed since a time in ms since 1970. */
export function hasShortPassed(since: number): boolean {
  return (Date.now() - since) * 1_000 >= SHORT_US;
}

export function expectAcquired(reply: AcquireReply | undefined): AcquiredReply {
  if (reply?.status === 'acquired') return reply;
  return assert.fail(reply ? `not acquired, but held by ${reply.holder}` : 'there is no reply');
}

/** Expects a lock that the reply itself acquired, with the full lease and no grant to confirm. */
export function expectFullLease(reply: AcquireReply | undefined): AcquiredReply {
  const own = expectAcquired(reply);
  assert.ok(!own.granted, 'a lock that the reply acquired is not a grant');
  assert.ok(own.remainingMs > LEASE - 5_000 && own.remainingMs <= LEASE, 'the lock has its full lease');
  return own;
}

export function expectHeld(reply: AcquireReply | undefined): HeldReply {
  return reply?.status === 'held' ? reply : assert.fail('acquired, although another member comes first');
}

export function expectQueued(reply: AcquireReply | undefined): QueuedReply {
  const { place, ...rest } = expectHeld(reply);
  return place ? { ...rest, place } : assert.fail('the reply to a waiter includes its place');
}

/** Checks by their names. In the checks that need a queue, the client's inbox is open. */
export type Checks = Record<string, (harness: StoreHarness, client: ContractClient) => Promise<void>>;
