import { driftOf, elapsedSince, now, type Moment } from '../../shared/clock.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import { notWanted } from '../store-errors.js';
import { holdOf } from '../layout.js';
import type { AcquireCommand, AcquireReply, HeldReply } from '../lock-store.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { heldBy, mostNamed } from './majority-holder.js';
import { NodeCount } from './node-count.js';
import { Vote } from './vote.js';
import { acquireScript, type NodeAnswer } from './scripts/acquire.js';
import { undoScript } from './scripts/undo.js';
import type { RedlockDeps } from './redlock-deps.js';
import type { Cancellation } from './cancellations.js';
import { TokenWriting } from './token-writing.js';
import { time } from '../../shared/time.js';

/**
 * One attempt to get a lock on a majority of the nodes. The lease counts from before the first command was sent. If the
 * attempt fails, it is undone on every node, however late that node answers.
 * @see https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/
 */
export class Acquisition extends Vote<NodeAnswer, AcquireReply> {
  private readonly owned: { readonly node: RedisConnection; readonly token: number; readonly agreed: boolean }[] = [];
  private readonly held: HeldReply[] = [];
  /** Nodes that certainly did nothing. */
  private readonly refusing: RedisConnection[] = [];
  /** How many nodes granted the lock and knew only numbers below the proposed token. */
  private accepted = 0;
  /** The highest number that a node has reported. */
  private fence = 0;
  /** Whether the member already owned the lock on some node. */
  private again = false;
  private lateNodes = 0;
  private proposal = 0;
  /** The token that the nodes agreed on. */
  private token = 0;
  private sent!: Moment;
  private resentBefore = 0;
  private state: 'asking' | 'writing' | 'obtained' | 'undone' = 'asking';
  /** The nodes that have the lock under its token. If the token had to be written, TokenWriting counts them instead. */
  private count: NodeCount | undefined;
  private cancellation: Cancellation | undefined;

  constructor(
    private readonly deps: RedlockDeps,
    private readonly command: AcquireCommand,
    private readonly keys: readonly [lock: string, queue: string, fence: string],
    private readonly called: number,
    private readonly wasLate = false,
  ) {
    super(deps.nodes, command.key);
  }

  start(): Promise<AcquireReply> {
    const { key, member, leaseMs, withinMs, queue, stillWanted } = this.command;
    if (stillWanted?.() === false) return Promise.reject(notWanted(key));
    this.sent = now();
    this.resentBefore = this.nodes.resent;
    const left = withinMs - (this.sent.monotonic - this.called);
    const token = this.deps.tokens.propose();
    this.proposal = this.token = token;
    // Formatted once, not for each connection.
    const [tokenText, leaseText] = [String(token), String(leaseMs)];
    const keys = this.deps.fencing ? this.keys : this.keys.slice(0, 2);
    return this.ask(acquireScript, keys, ({ clock }) => {
      const notAfter = clock.in(left);
      return queue
        ? ([member, tokenText, leaseText, notAfter, '+'] as const)
        : ([member, tokenText, leaseText, notAfter] as const);
    });
  }

  protected answered(node: RedisConnection, answer: NodeAnswer): void {
    if (answer.status === 'held' || answer.status === 'late') {
      this.refusing.push(node);
      if (answer.status === 'held') this.held.push(answer);
      else {
        node.clock.learn(answer.serverTimeUs, this.sent.monotonic);
        this.lateNodes++;
      }
      return;
    }
    const isNew = answer.status === 'granted';
    const token = isNew ? this.proposal : answer.token;
    if (this.state !== 'asking') return this.follow(node, token);
    const agreed = isNew ? answer.fence < token : answer.agreed;
    this.owned.push({ node, token, agreed });
    if (answer.fence > this.fence) this.fence = answer.fence;
    if (!isNew) this.again = true;
    else if (agreed) this.accepted++;
  }

  protected decide(lost: number): void {
    const { all, majority } = this.nodes;
    const { owned, held } = this;
    const missing = lost + this.lateNodes;
    const open = all.length - owned.length - held.length - missing;
    // The nodes may already have agreed on a token that the member owns, so hear the others too.
    if (owned.length >= majority) return this.again && open > 0 ? undefined : this.granted();
    if (missing > all.length - majority) {
      const what = `Redis received the command more than ${Math.round(this.command.withinMs)} ms after it was sent`;
      this.unanswered(new LockUnavailableError(this.key, what, { late: true }));
    } else if (owned.length + held.length >= majority && all.length - missing - held.length < majority) {
      this.undo();
      this.settle(heldBy(mostNamed(held), majority - owned.length));
    }
  }

  /** Tries once more if a clock was wrong, because it is right now. */
  protected override unanswered(error: LockUnavailableError): void {
    this.undo();
    if (this.lateNodes === 0 || this.wasLate) return this.fail(error);
    const { deps: parts, command, keys, called } = this;
    const left = command.withinMs - (time.now() - called);
    if (left <= 0) return this.fail(error);
    this.postpone();
    new Acquisition(parts, command, keys, called, true).start().then(
      (reply) => this.settle(reply),
      (reason: LockUnavailableError) => this.fail(reason),
    );
  }

  protected override ended(): void {
    if (this.cancellation) this.deps.cancellations.unwatch(this.command.member, this.cancellation);
    this.cancellation = undefined;
  }

  private granted(): void {
    const { deps: parts, nodes, accepted, owned } = this;
    if (this.pending > 0) this.cancellation = parts.cancellations.watch(this.command.member);
    const isSettled = !this.again && (accepted >= nodes.majority || !parts.fencing);
    if (isSettled) {
      this.count = new NodeCount(owned.length);
      return this.obtain(this.command.leaseMs, this.count);
    }
    this.state = 'writing';
    this.token = this.agreed() ?? parts.tokens.above(this.fence);
    this.write();
  }

  /** The token that a majority has from an earlier attempt whose answer nobody heard. */
  private agreed(): number | undefined {
    const agreed = this.owned.filter((owned) => owned.agreed);
    return agreed.find((one) => agreed.filter(({ token }) => token === one.token).length >= this.nodes.majority)?.token;
  }

  /** Writes the token to a majority, and learns on how many nodes, and for how long, the lock is still ours. */
  private write(): void {
    const writing = new TokenWriting(this.nodes, this.command, this.keys, this.token);
    this.postpone();
    writing.start().then(
      (written) => this.obtain(written.remainingMs, written.count),
      (error: LockUnavailableError) => {
        this.undo();
        this.fail(error);
      },
    );
  }

  private obtain(remainingMs: number, count: NodeCount): void {
    if (remainingMs - driftOf(remainingMs) - elapsedSince(this.sent) <= 0) {
      this.undo();
      const what = 'its lease expired before a majority of the nodes responded; raise "ttl"';
      return this.fail(new LockUnavailableError(this.key, what));
    }
    this.state = 'obtained';
    this.settle({ status: 'acquired', token: this.token, remainingMs, nodes: count.read });
  }

  /** Handles a node that granted the lock after the decision. */
  private follow(node: RedisConnection, token: number): void {
    if (this.state === 'undone' || this.cancellation?.cancelled) {
      // The undo or the release was sent after the command, and so ran after it, unless the command was resent.
      if (this.nodes.resent !== this.resentBefore) this.undoAt(node, token);
      return;
    }
    if (token !== this.token) return TokenWriting.at(node, this.command, this.keys, this.token);
    this.count?.add();
  }

  /**
   * Also undoes nodes that haven't answered yet: the command is on its way there, and this one follows it. If an
   * unknown script was resent, {@link follow} looks at the answer as well.
   */
  private undo(): void {
    const before = this.state;
    this.state = 'undone';
    const tokens = new Map(this.owned.map(({ node, token }) => [node, token]));
    for (const node of this.nodes.all) {
      if (this.refusing.includes(node)) continue;
      this.undoAt(node, tokens.get(node) ?? this.proposal);
      if (before === 'writing') this.undoAt(node, this.token);
    }
  }

  private undoAt(node: RedisConnection, token: number): void {
    if (!node.isReady) return;
    const [lock] = this.keys;
    node.run(undoScript, this.key, [lock], [holdOf({ member: this.command.member, token })]).catch(() => undefined);
  }
}
