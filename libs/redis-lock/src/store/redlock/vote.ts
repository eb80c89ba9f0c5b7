import type { Deadline } from '../../shared/deadlines.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import type { Script } from '../redis/scripts/script.js';
import type { ServerGroup } from './server-group.js';

/**
 * Sends one script to all servers at once. The vote is decided as soon as the replies suffice, or at the timeout. Later
 * replies still go to {@link onReply}.
 */
export abstract class Vote<Reply, Outcome> {
  protected decided = false;
  /** How many servers may still reply. */
  protected pending: number;
  private failures = 0;
  private permanentFailures = 0;
  private firstFailure: LockUnavailableError | undefined;
  private deadline: Deadline | undefined;
  private resolve!: (outcome: Outcome) => void;
  private reject!: (error: LockUnavailableError) => void;

  constructor(
    protected readonly servers: ServerGroup,
    protected readonly key: string,
  ) {
    this.pending = servers.all.length;
  }

  /** Records a reply, before or after the decision. */
  protected abstract onReply(server: RedisConnection, reply: Reply): void;

  /** Calls {@link settle} or {@link fail} if the replies suffice. `missing`: how many servers failed or timed out. */
  protected abstract decide(missing: number): void;

  /** Called for a server that wasn't ready, or whose command failed. */
  protected onServerFailure?(server: RedisConnection, error: LockUnavailableError): void;

  /** Called when every server has replied or failed. */
  protected onAllSettled(): void {}

  /** Called when too few servers can still reply to form a majority. */
  protected onTooFewReplies(error: LockUnavailableError): void {
    this.fail(error);
  }

  protected broadcast<Args extends readonly unknown[]>(
    script: Script<Args, Reply>,
    keys: readonly string[],
    argsOf: (server: RedisConnection) => Args,
  ): Promise<Outcome> {
    const { servers, key } = this;
    const outcome = new Promise<Outcome>((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.deadline = servers.deadlines.schedule(servers.timeoutMs, () => this.onTimeout());
    for (const server of servers.all) {
      if (!server.isReady) this.countFailure(server, servers.unreachableError(key, server));
      else {
        server.run(script, key, keys, argsOf(server)).then(
          (reply) => this.countReply(server, reply),
          (error: LockUnavailableError) => this.countFailure(server, error),
        );
      }
    }
    return outcome;
  }

  protected settle(outcome: Outcome): void {
    this.postpone();
    this.resolve(outcome);
  }

  protected fail(error: LockUnavailableError): void {
    this.postpone();
    this.reject(error);
  }

  /** Ends the vote without settling its promise, because another step has to run first. */
  protected postpone(): void {
    this.decided = true;
    this.deadline?.cancel();
  }

  private countFailure(server: RedisConnection, error: LockUnavailableError): void {
    this.onServerFailure?.(server, error);
    this.firstFailure ??= error;
    this.failures++;
    if (!error.retryable) this.permanentFailures++;
    this.afterServerSettled();
  }

  private countReply(server: RedisConnection, reply: Reply): void {
    this.onReply(server, reply);
    this.afterServerSettled();
  }

  private afterServerSettled(): void {
    this.pending--;
    if (!this.decided) this.evaluate(this.failures);
    if (this.pending === 0) this.onAllSettled();
  }

  private onTimeout(): void {
    if (!this.decided) this.evaluate(this.failures + this.pending);
  }

  private evaluate(missing: number): void {
    const { all, majority } = this.servers;
    if (missing > all.length - majority) this.onTooFewReplies(this.tooFewRepliesError(all.length - missing));
    else this.decide(missing);
  }

  private tooFewRepliesError(replies: number): LockUnavailableError {
    const { all, majority, timeoutMs } = this.servers;
    const why = this.firstFailure?.what ?? `the others timed out after ${Math.round(timeoutMs)} ms`;
    const what = `only ${replies} of ${all.length} nodes responded, ${majority} are needed (${why})`;
    const retryable = this.permanentFailures <= all.length - majority;
    return new LockUnavailableError(this.key, what, { cause: this.firstFailure, retryable });
  }
}
