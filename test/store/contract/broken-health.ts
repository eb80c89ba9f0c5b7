import type { PingReply } from 'nestjs-redis-lock/store';
import { Store } from './store.js';

export class AnswersNoPing extends Store {
  override async ping(): Promise<PingReply> {
    return { roundTripMs: undefined, problems: [{ reason: 'unreachable', message: 'Nobody is there.' }] };
  }
}

export class RemembersOldProblems extends Store {
  override problems(): PingReply['problems'] {
    return [{ reason: 'polling', message: 'That was long ago.' }];
  }
}

/** Tries whether locks can be acquired by ending one. */
export class PingsByFreeing extends Store {
  private last = '';

  override async acquire(command: Parameters<Store['acquire']>[0]): ReturnType<Store['acquire']> {
    this.last = command.key;
    return super.acquire(command);
  }

  override async ping(): Promise<PingReply> {
    await this.free(this.last);
    return super.ping();
  }
}
