// The store port, as the main entry and `/core` export it for programs that were written before `/store` existed.
// Each name has its own tag: TypeScript ignores one on the whole statement, and one on the declaration would deprecate
// the name in `/store` too.
export {
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  DESCRIBED_WAITERS,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  GRANT_CONFIRM_MS,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  GRANT_LEASE_MS,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  NO_INBOX,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  POLL_CAP_MS,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  RESERVED_SHARE_TOKENS,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  RESERVED_TOKENS,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type AcquireCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type AcquiredReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type AcquireReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type CommandObserver,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type DescribedHolder,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type DescribedWaiter,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type FenceCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ForceCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ForcedNotice,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ForceReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type Grant,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type GrantInbox,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type GrantListener,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type HandOffCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type HeldReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type Holders,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type JoinCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type KeepCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ListCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ListReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type LockAdmin,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type LockAnswers,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type LockDescription,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type LockFeature,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type LockPeers,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type LockState,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type LockStore,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type PeerListener,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type PeerSubscription,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type PingReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type QueuePlace,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type QueueRequest,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ReduceCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ReleaseCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ReleaseReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type RenewCommand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type RenewReply,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type ReplicaDemand,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type Share,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type Successor,
  /** @deprecated Import it from `nestjs-redis-lock/store`. */
  type TraceCommand,
} from '../store/lock-store.js';
