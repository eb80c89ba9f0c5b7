import type { Deadline } from '../../shared/deadlines.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import type { Script } from '../redis/scripts/script.js';
import type { Nodes } from './nodes.js';

/**
 * Asks all nodes at once. The vote is decided as soon as the answers suffice, or when the nodes' time is over. Later
 * answers still go to {@link answered}.
 */
export abstract class Vote<Answer, Outcome> {
  protected decided = false;
  /** How many nodes may still answer. */
  protected pending: number;
  private failures = 0;
  private lasting = 0;
  private firstFailure: LockUnavailableError | undefined;
  private limit: Deadline | undefined;
  private resolve!: (outcome: Outcome) => void;
  private reject!: (error: LockUnavailableError) => void;

  constructor(
    protected readonly nodes: Nodes,
    protected readonly key: string,
  ) {
    this.pending = nodes.all.length;
  }

  /** Takes an answer into account, before and after the decision. */
  protected abstract answered(node: RedisConnection, answer: Answer): void;

  /** Calls {@link settle} or {@link fail} if the answers suffice. `lost`: how many answers won't come. */
  protected abstract decide(lost: number): void;

  /** Called for a node that wasn't asked, or whose command failed. */
  protected missedBy?(node: RedisConnection, error: LockUnavailableError): void;

  /** Called when no more answers can come. */
  protected ended(): void {}

  /** Called when too few nodes have answered. */
  protected unanswered(error: LockUnavailableError): void {
    this.fail(error);
  }

  protected ask<Args extends readonly unknown[]>(
    script: Script<Args, Answer>,
    keys: readonly string[],
    argsOf: (node: RedisConnection) => Args,
  ): Promise<Outcome> {
    const { nodes, key } = this;
    const outcome = new Promise<Outcome>((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.limit = nodes.deadlines.schedule(nodes.timeoutMs, () => this.timeIsOver());
    for (const node of nodes.all) {
      if (!node.isReady) this.miss(node, nodes.outOfReach(key, node));
      else {
        node.run(script, key, keys, argsOf(node)).then(
          (answer) => this.heard(node, answer),
          (error: LockUnavailableError) => this.miss(node, error),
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

  /** Ends the vote without an outcome yet, because something else has to be done first. */
  protected postpone(): void {
    this.decided = true;
    this.limit?.cancel();
  }

  private miss(node: RedisConnection, error: LockUnavailableError): void {
    this.missedBy?.(node, error);
    this.firstFailure ??= error;
    this.failures++;
    if (!error.retryable) this.lasting++;
    this.next();
  }

  private heard(node: RedisConnection, answer: Answer): void {
    this.answered(node, answer);
    this.next();
  }

  private next(): void {
    this.pending--;
    if (!this.decided) this.consider(this.failures);
    if (this.pending === 0) this.ended();
  }

  private timeIsOver(): void {
    if (!this.decided) this.consider(this.failures + this.pending);
  }

  private consider(lost: number): void {
    const { all, majority } = this.nodes;
    if (lost > all.length - majority) this.unanswered(this.tooFew(all.length - lost));
    else this.decide(lost);
  }

  private tooFew(answers: number): LockUnavailableError {
    const { all, majority, timeoutMs } = this.nodes;
    const why = this.firstFailure?.what ?? `the others timed out after ${Math.round(timeoutMs)} ms`;
    const what = `only ${answers} of ${all.length} nodes responded, ${majority} are needed (${why})`;
    const retryable = this.lasting <= all.length - majority;
    return new LockUnavailableError(this.key, what, { cause: this.firstFailure, retryable });
  }
}
