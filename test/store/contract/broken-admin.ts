import type { ForceCommand, ForceReply, ListCommand, ListReply, LockDescription } from 'nestjs-redis-lock/store';
import { Store } from './store.js';

/** Says of everybody that nobody holds it. */
export class DescribesNobody extends Store {
  protected override async describe(key: string): Promise<LockDescription> {
    return { ...(await super.describe(key)), holders: [] };
  }
}

/** Reports a key in its cooldown as free. */
export class HidesCooldowns extends Store {
  protected override async describe(key: string): Promise<LockDescription> {
    return { ...(await super.describe(key)), restMs: undefined };
  }
}

export class DescribesTheQueueBackwards extends Store {
  protected override async describe(key: string): Promise<LockDescription> {
    const lock = await super.describe(key);
    return { ...lock, waiters: [...lock.waiters].reverse() };
  }
}

/** Shows only the first of several holders. */
export class DescribesOneHolder extends Store {
  protected override async describe(key: string): Promise<LockDescription> {
    const lock = await super.describe(key);
    return { ...lock, holders: lock.holders.slice(0, 1) };
  }
}

export class HidesHandOffs extends Store {
  protected override async describe(key: string): Promise<LockDescription> {
    return { ...(await super.describe(key)), handedOff: false };
  }
}

/** Begins every page with the last lock of the one before. */
export class ListsLocksTwice extends Store {
  private last: LockDescription[] = [];

  protected override async list(command: ListCommand): Promise<ListReply> {
    const page = await super.list({ ...command, limit: 1 });
    const locks = [...this.last, ...page.locks];
    this.last = [...page.locks];
    return { ...page, locks };
  }
}

export class ListsAllLocks extends Store {
  protected override list(command: ListCommand): Promise<ListReply> {
    return super.list({ ...command, match: undefined });
  }
}

export class ListsMoreThanAskedFor extends Store {
  protected override list(command: ListCommand): Promise<ListReply> {
    return super.list({ ...command, limit: 100 });
  }
}

/** Begins anew where it doesn't know the cursor. */
export class TakesAnyCursor extends Store {
  protected override async list(command: ListCommand): Promise<ListReply> {
    return super.list(command).catch(async () => super.list({ ...command, cursor: undefined }));
  }
}

/** Says who had the lock, and leaves it there. */
export class ForcesNothing extends Store {
  protected override async force({ key }: ForceCommand): Promise<ForceReply> {
    const { holders, limit } = await this.describe(key);
    return { released: holders.map((holder) => ({ ...holder, told: true })), removed: [], limit, reopened: false };
  }
}

export class ForcesWhoeverItIs extends Store {
  protected override force(command: ForceCommand): Promise<ForceReply> {
    return super.force({ ...command, member: undefined });
  }
}

/** Doesn't free a key that is in its cooldown or was handed off. */
export class LeavesKeysClosed extends Store {
  protected override async force(command: ForceCommand): Promise<ForceReply> {
    const { holders, limit } = await this.describe(command.key);
    return holders.length > 0 ? super.force(command) : { released: [], removed: [], limit, reopened: false };
  }
}

/** Takes locks away in silence. */
export class TellsNobodyOfForce extends Store {
  override grants(...[instance, listener]: Parameters<Store['grants']>): ReturnType<Store['grants']> {
    return super.grants(instance, { ...listener, forced: () => undefined });
  }
}

export class KeepsWaitingMembers extends Store {
  protected override async force(command: ForceCommand): Promise<ForceReply> {
    const { member } = command;
    const { waiters, limit } = await this.describe(command.key);
    if (member === undefined || !waiters.some((waiter) => waiter.member === member)) return super.force(command);
    return { released: [], removed: [], limit, reopened: false };
  }
}
