import { expect } from '@jest/globals';
import type { NestFixture } from '../../nest/support/nest-fixture.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';

type Call = () => Promise<unknown>;

/** Interleaves calls by pausing them in the middle of their work. */
export class Race {
  private onWork: (() => Promise<void>) | undefined;

  constructor(private readonly fixture: NestFixture) {}

  /** Stands for the recipe's slow work. Only a call that `pause` has started stops here. */
  readonly slowWork = async (): Promise<void> => this.onWork?.();

  /** Runs a call up to its slow work. Returns a function that lets it finish, and gives its result or error. */
  async pause(call: Call): Promise<Call> {
    const [reached, resumed] = [deferred(), deferred()];
    this.onWork = async () => {
      this.onWork = undefined;
      reached.resolve();
      await resumed.promise;
    };
    const result = call();
    await Promise.race([reached.promise, result]);
    if (this.onWork !== undefined) throw new Error('The call ended without doing its work');
    return async () => {
      resumed.resolve();
      return result.catch((error: unknown) => error);
    };
  }

  /** Keeps the first call in its work until the second has queued or ended. On a busy machine, the second may time out. */
  async overlap(first: Call, second: Call): Promise<void> {
    const { redis, prefix } = this.fixture;
    const finishFirst = await this.pause(first);
    let hasEnded = false;
    const ended = Promise.allSettled([second()]).then(() => (hasEnded = true));
    await waitFor(async () => hasEnded || (await redis.keys(`${prefix}:*:queue`)).length > 0);
    expect(await finishFirst()).not.toBeInstanceOf(Error);
    await ended;
  }

  /** Makes a call on two nodes at once, and again afterwards. Returns the last result. */
  async repeat<Node, Result>([one, other]: [Node, Node], call: (node: Node) => Promise<Result>): Promise<Result> {
    await this.overlap(
      async () => call(one),
      async () => call(other),
    );
    return call(other);
  }

  /** Deletes a lock without telling its holder, as a failover can. */
  async loseLock(key: string): Promise<void> {
    expect(await this.fixture.redis.del(this.fixture.redisKey(key))).toBe(1);
  }
}

export async function twoNodes<Node>(start: () => Promise<Node>): Promise<[Node, Node]> {
  return [await start(), await start()];
}
