import { MemoryLockStore } from 'nestjs-redis-lock/core';
import {
  type AcquireCommand,
  type AcquireReply,
  type GrantInbox,
  type GrantListener,
  type LockFeature,
  type LockStore,
  NO_INBOX,
  type ReleaseCommand,
  type ReleaseReply,
} from 'nestjs-redis-lock/store';
import type { StorePart } from 'nestjs-redis-lock/testing';
import { Store } from './store.js';

export class WithoutAdmin extends Store {
  override readonly admin = undefined as never;
}

class WithoutAnswers extends Store {
  override readonly answers = undefined as never;
}

class WithoutFences extends Store {
  override readonly raiseFence = undefined as never;
}

class WithoutHealth extends Store {
  override readonly ping = undefined as never;
  override readonly problems = undefined as never;
}

export class WithoutJoins extends Store {
  override readonly join = undefined as never;
  override readonly handOff = undefined as never;
}

class WithoutPeers extends Store {
  override readonly peers = undefined as never;
}

class WithoutShares extends Store {
  readonly unsupported: readonly LockFeature[] = ['shares'];
}

/** Tells nobody anything. */
class WithoutInbox extends Store {
  readonly unsupported: readonly LockFeature[] = ['fair'];

  override grants(): GrantInbox {
    return NO_INBOX;
  }
}

/** The same, and does not say that it has no fair order. */
export class ClaimsToBeFair extends WithoutInbox {
  override readonly unsupported = [];
}

/** Discovers that it can't deliver messages only when an inbox is opened. */
export class RefusesInboxes extends Store {
  readonly unsupported: readonly LockFeature[] = ['fair'];

  override grants(_: string, listener: GrantListener): GrantInbox {
    let usable = true;
    return {
      ...NO_INBOX,
      get usable() {
        return usable;
      },
      open: () => {
        setImmediate(() => {
          usable = false;
          listener.refused();
        });
      },
    };
  }
}

/** As a Cluster: tells who has an inbox, but does not see whether anybody listens. */
export class SeesNobodyListen extends Store {
  override async acquire(command: AcquireCommand): Promise<AcquireReply> {
    const { queue } = command;
    return unseen(await super.acquire({ ...command, queue: queue && { ...queue, unseen: true } }));
  }

  override async release(command: ReleaseCommand): Promise<ReleaseReply> {
    const successor = command.successor && { ...command.successor, unseen: true };
    const reply = await super.release({ ...command, successor });
    return reply.successor ? { ...reply, successor: unseen(reply.successor) } : reply;
  }
}

function unseen(reply: AcquireReply): AcquireReply {
  return 'place' in reply && reply.place ? { ...reply, place: { ...reply.place, listening: undefined } } : reply;
}

/** Sound stores, and what each lacks. */
export const PARTIAL_STORES: readonly (readonly [Type: new () => LockStore, lacks: readonly StorePart[]])[] = [
  [MemoryLockStore, []],
  [WithoutAdmin, ['admin']],
  [WithoutAnswers, ['answers']],
  [WithoutFences, ['fences']],
  [WithoutHealth, ['health']],
  [WithoutJoins, ['joins']],
  [WithoutPeers, ['peers']],
  [WithoutShares, ['shares']],
  [WithoutInbox, ['queue']],
  [RefusesInboxes, ['queue']],
  [SeesNobodyListen, ['listening']],
];
