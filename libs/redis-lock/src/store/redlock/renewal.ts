import { LockUnavailableError } from '../../shared/lock.errors.js';
import { formatHold } from '../layout.js';
import type { RenewCommand, RenewReply } from '../lock-store.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { Vote } from './vote.js';
import type { RedlockDeps } from './redlock-deps.js';
import { acquireScript } from './scripts/acquire.js';
import { releaseScript } from './scripts/release.js';
import { renewScript } from './scripts/renew.js';
import { undoScript } from './scripts/undo.js';
import type { Cancellation } from './cancellations.js';

/** As a lease, this makes the renew script change nothing, because no reply to PTTL is lower. */
export const CONFIRM_ONLY = -2;

/**
 * Extends a lease on a majority of the servers that still have it. A server that lacks the lock, because it restarted
 * or never granted it, is repaired if the key is free there. That doesn't count for this renewal, but helps the next.
 */
export class Renewal extends Vote<number, RenewReply> {
  private readonly gone: RedisConnection[] = [];
  /** For how long a majority has the lock, once that is known. */
  private majorityMs: number | undefined;
  private readonly cancellation: Cancellation;
  private repairs = 0;

  constructor(
    private readonly deps: RedlockDeps,
    private readonly command: RenewCommand,
    private readonly keys: readonly [lock: string, queue: string, fence: string],
    /** The lease for a server that lacks the lock. */
    private readonly copyLeaseMs: (majorityMs: number) => number = () => command.leaseMs,
  ) {
    super(deps.servers, command.key);
    this.cancellation = deps.cancellations.watch(command.member);
  }

  start(): Promise<RenewReply> {
    const [lock] = this.keys;
    const { leaseMs } = this.command;
    return this.broadcast(renewScript, [lock], () => [this.owner, leaseMs] as const);
  }

  private get owner(): string {
    return formatHold(this.command);
  }

  protected onReply(server: RedisConnection, remainingMs: number): void {
    if (remainingMs >= 0) this.grants.push(remainingMs);
    else if (this.majorityMs !== undefined) this.repair(server, this.majorityMs);
    else this.gone.push(server);
  }

  protected decide(missing: number): void {
    const { all, majority } = this.servers;
    const granted = this.majorityGrant();
    if (granted) {
      this.majorityMs = granted.remainingMs;
      for (const server of this.gone) this.repair(server, granted.remainingMs);
      this.settle({ status: 'renewed', ...granted });
    } else if (this.rulesOutMajority(this.gone.length)) {
      // A delayed renewal can find the lock missing just before a repair restores it. The lock is then lost as `taken`,
      // although nobody took it.
      // A mere confirmation doesn't reach the holder, whose work goes on.
      if (this.command.leaseMs !== CONFIRM_ONLY) this.releaseRemainder();
      this.settle({ status: 'gone' });
    } else if (this.grants.length + this.gone.length + missing >= all.length) {
      const what = `only ${this.grants.length} of ${all.length} nodes have renewed it, ${majority} are needed`;
      this.fail(new LockUnavailableError(this.key, what));
    }
  }

  protected override onAllSettled(): void {
    if (this.repairs === 0) this.deps.cancellations.unwatch(this.command.member, this.cancellation);
  }

  private repair(server: RedisConnection, majorityMs: number): void {
    const leaseMs = this.copyLeaseMs(majorityMs);
    if (this.cancellation.cancelled || !server.isReady || leaseMs <= 0) return;
    const { member, token } = this.command;
    const [lock] = this.keys;
    this.repairs++;
    const notAfter = server.clock.timeAfter(this.servers.timeoutMs);
    const keys = this.deps.fencing ? this.keys : this.keys.slice(0, 2);
    const repaired = server.run(acquireScript, this.key, keys, [member, String(token), String(leaseMs), notAfter]);
    repaired
      .then(
        ({ status }): unknown => {
          // Another repair has just written a copy, perhaps with a shorter lease.
          if (status === 'own') return server.run(renewScript, this.key, [lock], [this.owner, this.command.leaseMs]);
          if (status !== 'granted') return;
          if (this.cancellation.cancelled) return server.run(undoScript, this.key, [lock], [this.owner]);
          this.grants.push(leaseMs);
        },
        () => undefined,
      )
      .catch(() => undefined)
      .finally(() => {
        this.repairs--;
        if (this.pending === 0) this.onAllSettled();
      });
  }

  /** Too few servers have the lock, so it's lost. Releases it on those that still have it. */
  private releaseRemainder(): void {
    const { member, token } = this.command;
    const [lock, queue] = this.keys;
    for (const server of this.servers.all) {
      if (this.gone.includes(server) || !server.isReady) continue;
      server.run(releaseScript, this.key, [lock, queue], [member, String(token), '0']).catch(() => undefined);
    }
  }
}
