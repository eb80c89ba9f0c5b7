import { MemoryLockStore } from 'nestjs-redis-lock/core';
import type {
  Grant,
  GrantListener,
  KeepCommand,
  LockAnswers,
  ReleaseCommand,
  ReleaseReply,
} from 'nestjs-redis-lock/store';
import { Store } from './store.js';

/** A base for stores that change how results are stored. */
abstract class OtherAnswers extends Store {
  override readonly answers: LockAnswers = {
    read: async (key) => this.readAnswer(key),
    keep: async (command) => this.keepAnswer(command),
  };

  protected async readAnswer(key: string): Promise<string | undefined> {
    return this.sound.answers.read(key);
  }

  protected async keepAnswer(command: KeepCommand): Promise<boolean> {
    return this.sound.answers.keep(command);
  }
}

export class KeepsNoAnswers extends OtherAnswers {
  protected override async keepAnswer(): Promise<boolean> {
    return true;
  }
}

/** Forgets a result when its lock is released. */
export class ForgetsAnswersAtTheRelease extends OtherAnswers {
  private readonly released = new Set<string>();

  override async release(command: ReleaseCommand): Promise<ReleaseReply> {
    this.released.add(command.key);
    return super.release(command);
  }

  protected override async readAnswer(key: string): Promise<string | undefined> {
    return this.released.has(key) ? undefined : super.readAnswer(key);
  }
}

export class OneAnswerForAllKeys extends OtherAnswers {
  private last: string | undefined;

  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    this.last = command.answer;
    return super.keepAnswer(command);
  }

  protected override async readAnswer(): Promise<string | undefined> {
    return this.last;
  }
}

export class KeepsTheFirstAnswer extends OtherAnswers {
  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    return (await this.readAnswer(command.key)) === undefined ? super.keepAnswer(command) : true;
  }
}

export class TrimsAnswers extends OtherAnswers {
  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    return super.keepAnswer({ ...command, answer: command.answer.trim() });
  }
}

/** Keeps whatever it is given, whoever holds the lock. */
class KeepsAnything extends OtherAnswers {
  private readonly known = new Map<string, MemoryLockStore>();

  protected async keepAnyway({ key, answer, keepMs }: KeepCommand): Promise<boolean> {
    const store = new MemoryLockStore();
    this.known.set(key, store);
    const reply = await store.acquire({ key, member: 'm#1', leaseMs: 60_000, withinMs: 1_000 });
    return (
      reply.status === 'acquired' && store.answers.keep({ key, member: 'm#1', token: reply.token, answer, keepMs })
    );
  }

  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    return this.keepAnyway(command);
  }

  protected override async readAnswer(key: string): Promise<string | undefined> {
    return this.known.get(key)?.answers.read(key);
  }

  override async close(): Promise<void> {
    await Promise.all([...this.known.values()].map(async (store) => store.close()));
    await super.close();
  }
}

/** Checks that the lock is held, but not by which member. */
export class KeepsAnswersOfOthers extends KeepsAnything {
  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    return !(await this.isFree(command.key)) && this.keepAnyway(command);
  }
}

export class KeepsAnswersUnderOldTokens extends KeepsAnything {
  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    const state = await this.inspect(command.key);
    return state.status === 'held' && state.holder === command.member && this.keepAnyway(command);
  }
}

/** Stores a result after the lease has expired, as long as no other member holds the lock. */
export class KeepsAnswersWithoutALease extends KeepsAnything {
  private readonly released = new Set<string>();

  override async release(command: ReleaseCommand): Promise<ReleaseReply> {
    this.released.add(command.member);
    return super.release(command);
  }

  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    const mayKeep = command.token > 1 && !this.released.has(command.member) && (await this.isFree(command.key));
    return mayKeep ? this.keepAnyway(command) : super.keepAnswer(command);
  }
}

/** A grant counts for as long as its lease, confirmed or not. */
export class KeepsAnswersUnderVoidGrants extends KeepsAnything {
  private readonly told = new Set<number>();

  protected override granted(grant: Grant, listener: GrantListener): void | Promise<void> {
    this.told.add(grant.token);
    return super.granted(grant, listener);
  }

  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    return this.told.has(command.token) ? this.keepAnyway(command) : super.keepAnswer(command);
  }
}

export class KeepsAnswersForEver extends OtherAnswers {
  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    return super.keepAnswer({ ...command, keepMs: 1_000_000 });
  }
}

/** Applies the first result's expiry to later results. */
export class CountsFromTheFirstAnswer extends OtherAnswers {
  private readonly ends = new Map<string, number>();

  protected override async keepAnswer(command: KeepCommand): Promise<boolean> {
    const known = this.ends.get(command.key) ?? 0;
    const keepMs = known > Date.now() ? known - Date.now() : command.keepMs;
    this.ends.set(command.key, Date.now() + keepMs);
    return super.keepAnswer({ ...command, keepMs });
  }
}
