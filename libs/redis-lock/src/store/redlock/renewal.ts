import { LockUnavailableError } from '../../shared/lock.errors.js';
import { holdOf } from '../layout.js';
import type { RenewCommand, RenewReply } from '../lock-store.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { NodeCount } from './node-count.js';
import { Vote } from './vote.js';
import type { RedlockDeps } from './redlock-deps.js';
import { acquireScript } from './scripts/acquire.js';
import { releaseScript } from './scripts/release.js';
import { renewScript } from './scripts/renew.js';
import { undoScript } from './scripts/undo.js';
import type { Cancellation } from './cancellations.js';

/**
 * Extends a lease on a majority of the nodes that still have it. Nodes that don't, because they restarted or never
 * granted it, get it again if it is free there. That doesn't help this renewal, but the next ones.
 */
export class Renewal extends Vote<number, RenewReply> {
  private readonly leases: number[] = [];
  private readonly gone: RedisConnection[] = [];
  /** The nodes that have the lock, once a majority does. */
  private count: NodeCount | undefined;
  private readonly cancellation: Cancellation;
  private repairs = 0;

  constructor(
    private readonly deps: RedlockDeps,
    private readonly command: RenewCommand,
    private readonly keys: readonly [lock: string, queue: string, fence: string],
  ) {
    super(deps.nodes, command.key);
    this.cancellation = deps.cancellations.watch(command.member);
  }

  start(): Promise<RenewReply> {
    const [lock] = this.keys;
    const { leaseMs } = this.command;
    return this.ask(renewScript, [lock], () => [this.owner, leaseMs] as const);
  }

  private get owner(): string {
    return holdOf(this.command);
  }

  protected answered(node: RedisConnection, remainingMs: number): void {
    if (remainingMs < 0) {
      if (this.count) this.repair(node);
      else this.gone.push(node);
    } else if (this.count) this.count.add();
    else this.leases.push(remainingMs);
  }

  protected decide(lost: number): void {
    const { all, majority } = this.nodes;
    if (this.leases.length >= majority) {
      this.leases.sort((a, b) => b - a);
      const remainingMs = this.leases[majority - 1] ?? 0;
      this.count = new NodeCount(this.leases.length);
      for (const node of this.gone) this.repair(node);
      this.settle({ status: 'renewed', remainingMs, nodes: this.count.read });
    } else if (this.gone.length > all.length - majority) {
      this.end();
      this.settle({ status: 'gone' });
    } else if (this.leases.length + this.gone.length + lost >= all.length) {
      const what = `only ${this.leases.length} of ${all.length} nodes have renewed it, ${majority} are needed`;
      this.fail(new LockUnavailableError(this.key, what));
    }
  }

  protected override ended(): void {
    if (this.repairs === 0) this.deps.cancellations.unwatch(this.command.member, this.cancellation);
  }

  private repair(node: RedisConnection): void {
    if (this.cancellation.cancelled || !node.isReady) return;
    const { member, token, leaseMs } = this.command;
    const [lock] = this.keys;
    this.repairs++;
    const notAfter = node.clock.in(this.nodes.timeoutMs);
    const repaired = node.run(acquireScript, this.key, this.keys, [member, String(token), String(leaseMs), notAfter]);
    repaired
      .then(
        ({ status }) => {
          if (status !== 'granted') return;
          if (this.cancellation.cancelled) return node.run(undoScript, this.key, [lock], [this.owner]);
          this.count?.add();
        },
        () => undefined,
      )
      .catch(() => undefined)
      .finally(() => {
        this.repairs--;
        if (this.pending === 0) this.ended();
      });
  }

  /** Too few nodes have the lock, so nobody holds it. Frees it on the others. */
  private end(): void {
    const { member, token } = this.command;
    const [lock, queue] = this.keys;
    for (const node of this.nodes.all) {
      if (this.gone.includes(node) || !node.isReady) continue;
      node.run(releaseScript, this.key, [lock, queue], [member, String(token), '0']).catch(() => undefined);
    }
  }
}
