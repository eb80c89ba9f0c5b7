import type {
  HandOffCommand,
  JoinCommand,
  ReleaseCommand,
  ReleaseReply,
  RenewCommand,
  RenewReply,
} from 'nestjs-redis-lock/store';
import { Store } from './store.js';

/** Says that everybody has joined. */
export class JoinsNobody extends Store {
  override async join({ leaseMs }: JoinCommand): Promise<RenewReply> {
    return { status: 'renewed', remainingMs: leaseMs };
  }
}

export class JoinsUnderAnyToken extends Store {
  override async join(command: JoinCommand): Promise<RenewReply> {
    const state = await this.inspect(command.key);
    return state.status === 'held' ? super.join({ ...command, token: state.token }) : super.join(command);
  }
}

/** The first that leaves frees the lock. */
export class EndsWithTheFirstThatLeaves extends Store {
  override async release(command: ReleaseCommand): Promise<ReleaseReply> {
    const reply = await super.release(command);
    if (reply.status === 'released' && !command.successor) await this.free(command.key);
    return reply;
  }
}

/** Whoever leaves keeps its hold as long as another one is there. */
export class KeepsWhoLeaves extends Store {
  override async release(command: ReleaseCommand): Promise<ReleaseReply> {
    const before = await this.inspect(command.key);
    const reply = await super.release(command);
    const after = await this.inspect(command.key);
    if (before.status === 'held' && after.status === 'held' && before.token === after.token) {
      await super.join({ key: command.key, member: command.member, token: after.token, leaseMs: 30_000 });
    }
    return reply;
  }
}

/** Gives each joining member the longest lease that any join has requested. */
export class OneLeaseForAll extends Store {
  private readonly longest = new Map<string, number>();

  override join(command: JoinCommand): Promise<RenewReply> {
    const leaseMs = Math.max(command.leaseMs, this.longest.get(command.key) ?? 0);
    this.longest.set(command.key, leaseMs);
    return super.join({ ...command, leaseMs });
  }
}

export class ShortensTheLeaseOfWhoJoinsAgain extends Store {
  private readonly joined = new Set<string>();

  override async join(command: JoinCommand): Promise<RenewReply> {
    const name = `${command.key} ${command.member}`;
    if (this.joined.has(name)) return { status: 'renewed', remainingMs: 1 };
    this.joined.add(name);
    return super.join(command);
  }
}

export class RenewsWhoeverHasJoined extends Store {
  protected override async renewOne(command: RenewCommand): Promise<RenewReply> {
    const reply = await super.renewOne(command);
    const state = await this.inspect(command.key);
    if (reply.status === 'renewed' || state.status === 'free' || state.token !== command.token) return reply;
    return super.join(command);
  }
}

export class LeavesGrantsUnconfirmed extends Store {
  override async join(command: JoinCommand): Promise<RenewReply> {
    const state = await this.inspect(command.key);
    if (state.status === 'held' && state.remainingMs <= 3_000) return { status: 'gone' };
    return super.join(command);
  }
}

export class HandsNothingOff extends Store {
  override async handOff(): Promise<boolean> {
    return false;
  }
}

export class SaysHandedOffToEverybody extends Store {
  override async handOff(command: HandOffCommand): Promise<boolean> {
    await super.handOff(command);
    return true;
  }
}

/** Frees the lock instead of keeping it closed. */
export class FreesWhatIsHandedOff extends Store {
  override async handOff(command: HandOffCommand): Promise<boolean> {
    const isHandedOff = await super.handOff(command);
    if (isHandedOff) await this.free(command.key);
    return isHandedOff;
  }
}

export class KeepsWhatIsHandedOffForEver extends Store {
  override handOff(command: HandOffCommand): Promise<boolean> {
    return super.handOff({ ...command, keepMs: 60_000 });
  }
}
