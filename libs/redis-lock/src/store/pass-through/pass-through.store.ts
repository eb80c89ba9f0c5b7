import { notWantedError } from '../store-errors.js';
import {
  ALWAYS_UP,
  describeFreeKey,
  NO_INBOX,
  type AcquireCommand,
  type AcquireReply,
  type AdminStore,
  type FenceCommand,
  type FenceStore,
  type GrantInbox,
  type HealthStore,
  type Holders,
  type JoinStore,
  type LockAdmin,
  type LockState,
  type LockStore,
  type PingReply,
  type ReleaseReply,
  type RenewCommand,
  type RenewReply,
  type ShareStore,
} from '../lock-store.js';
import { time } from '../../shared/time.js';

/** The remaining time of a lease that never ends, in ms. */
const FOREVER_MS = Number.MAX_SAFE_INTEGER;

/** Grants every lock, for `enabled: false`. Tokens grow, but nothing is stored and no caller is excluded. */
export class PassThroughLockStore
  implements LockStore, Required<ShareStore & JoinStore & FenceStore & AdminStore & HealthStore>
{
  readonly neverFails = true;
  readonly admin: LockAdmin = {
    describe: async (key) => describeFreeKey(key),
    list: async () => ({ locks: [], cursor: undefined }),
    force: async () => ({ released: [], removed: [], limit: undefined, reopened: false }),
  };
  private highestToken = 0;

  async acquire({ key, stillWanted }: AcquireCommand): Promise<AcquireReply> {
    if (stillWanted?.() === false) throw notWantedError(key);
    this.highestToken = Math.max(time.wallNow() * 1000, this.highestToken + 1);
    return { status: 'acquired', token: this.highestToken, remainingMs: FOREVER_MS };
  }

  async release(): Promise<ReleaseReply> {
    return { status: 'released' };
  }

  renew(commands: readonly RenewCommand[]): Promise<RenewReply>[] {
    return commands.map(async (): Promise<RenewReply> => ({ status: 'renewed', remainingMs: FOREVER_MS }));
  }

  async join(): Promise<RenewReply> {
    return { status: 'renewed', remainingMs: FOREVER_MS };
  }

  async handOff(): Promise<boolean> {
    return false;
  }

  async raiseFence({ token }: FenceCommand): Promise<number> {
    return token;
  }

  async inspect(): Promise<LockState> {
    return { status: 'free' };
  }

  async holders(): Promise<Holders> {
    return { holders: [], permits: 0, queued: 0 };
  }

  async reduce(): Promise<boolean> {
    return true;
  }

  grants(): GrantInbox {
    return NO_INBOX;
  }

  async ping(): Promise<PingReply> {
    return ALWAYS_UP;
  }

  problems(): PingReply['problems'] {
    return ALWAYS_UP.problems;
  }

  async close(): Promise<void> {}
}
