import type { FenceCommand } from 'nestjs-redis-lock/store';
import { Store } from './store.js';

/** Gives the token back that it was given. */
export class RemembersNoToken extends Store {
  override async raiseFence({ token }: FenceCommand): Promise<number> {
    return token;
  }
}

export class RemembersTokensForEver extends Store {
  override raiseFence(command: FenceCommand): Promise<number> {
    return super.raiseFence({ ...command, keepMs: 60_000 });
  }
}
