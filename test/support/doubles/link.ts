import { LockUnavailableError } from 'nestjs-redis-lock/core';
import type {
  AcquireCommand,
  AcquireReply,
  Grant,
  GrantInbox,
  GrantListener,
  Holders,
  LockState,
  LockStore,
  ReduceCommand,
  ReleaseCommand,
  ReleaseReply,
  RenewCommand,
  RenewReply,
} from 'nestjs-redis-lock/store';

/** Uses the global timers, which a test may have faked. */
export const sleep = async (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Faults between one client and its store. Each number counts the next commands or messages that are affected. */
export interface Faults {
  /** Commands that run, but whose reply is replaced by an error. */
  lostReplies: number;
  /** Commands that don't run, and fail with an error that doesn't reveal that. */
  lostCommands: number;
  /** Grants that never arrive. */
  lostGrants: number;
  /** Replies that arrive late. */
  lateReplies: number;
  /** Grants that arrive late. */
  lateGrants: number;
  /** The delay, in ms. */
  byMs: number;
}

const NO_FAULTS: Faults = {
  lostReplies: 0,
  lostCommands: 0,
  lostGrants: 0,
  lateReplies: 0,
  lateGrants: 0,
  byMs: 0,
};

/** Sits between a client and its store, injects faults, and remembers the last acquire. */
export class Link implements LockStore {
  readonly faults: Faults = { ...NO_FAULTS };
  /** The reply to the latest acquire. */
  lastAcquire: Promise<AcquireReply> | undefined;

  constructor(private readonly inner: LockStore) {}

  /** Clears all faults. */
  repair(): void {
    Object.assign(this.faults, NO_FAULTS);
  }

  acquire(command: AcquireCommand): Promise<AcquireReply> {
    this.lastAcquire = this.pass(command.key, async () => this.inner.acquire(command));
    return this.lastAcquire;
  }

  release(command: ReleaseCommand): Promise<ReleaseReply> {
    return this.pass(command.key, async () => this.inner.release(command));
  }

  renew(commands: readonly RenewCommand[]): Promise<RenewReply>[] {
    return commands.map(async (command) =>
      this.pass(command.key, async () => {
        const [reply] = this.inner.renew([command]);
        return reply ?? { status: 'gone' };
      }),
    );
  }

  holders(key: string): Promise<Holders> {
    return this.inner.holders?.(key) ?? Promise.reject(new Error('The store has no shares'));
  }

  reduce(command: ReduceCommand): Promise<boolean> {
    return this.pass(command.key, async () => this.inner.reduce?.(command) ?? false);
  }

  inspect(key: string): Promise<LockState> {
    return this.inner.inspect(key);
  }

  grants(instance: string, listener: GrantListener): GrantInbox {
    return this.inner.grants(instance, {
      granted: (grant) => this.tell(grant, listener),
      opened: () => listener.opened(),
      refused: () => listener.refused(),
    });
  }

  /** The store may be shared with other clients. */
  async close(): Promise<void> {}

  private tell(grant: Grant, listener: GrantListener): void {
    if (this.take('lostGrants')) return;
    if (this.take('lateGrants')) setTimeout(() => listener.granted(grant), this.faults.byMs);
    else listener.granted(grant);
  }

  private async pass<Reply>(key: string, carryOut: () => Promise<Reply>): Promise<Reply> {
    const { byMs } = this.faults;
    if (this.take('lostCommands')) throw new LockUnavailableError(key, 'the command was lost');
    const isLost = this.take('lostReplies');
    const isLate = this.take('lateReplies');
    const reply = await carryOut();
    if (isLost) throw new LockUnavailableError(key, 'the answer was lost');
    if (isLate) await sleep(byMs);
    return reply;
  }

  private take(fault: keyof Faults): boolean {
    if (this.faults[fault] <= 0) return false;
    this.faults[fault]--;
    return true;
  }
}
