import type { LockDescription, Share } from '../../../libs/redis-lock/src/store/lock-store.js';
import { NEVER_ISSUED } from './paired-numbers.js';
import { pickFrom, type Action, type Kind, type Step } from './steps.js';
import type { Call, Report } from './watched-store.js';

/** What a member has learnt. Its numbers are those of the memory store. */
interface Member {
  readonly member: string;
  readonly share: Share | undefined;
  token: number;
  arrival?: number;
  joinedToken?: number;
}

/** How each client's members begin. Those of client b accept rationed tokens. */
const PREFIXES = { a: 'a#', b: 'b#0', c: 'c#' };
const RECENT_MEMBERS = 6;

/** The members of one lock. They turn steps into calls that suit its state. */
export class Callers {
  private readonly members: Member[] = [];
  private last: Call | undefined;

  constructor(
    private readonly kind: Kind,
    private readonly stores: { readonly lock: LockDescription },
  ) {}

  callsFor(step: Step): Call[] {
    const { action } = step;
    if (action === 'toggleInbox' || action === 'expire') return [];
    if (action !== 'batch') return [this.callFor(action, step)];
    return step.batch.map((each) => this.callFor(each, step));
  }

  learn(calls: readonly Call[], { replies, lock }: Report): void {
    for (const [index, call] of calls.entries()) {
      const { place } = replies[index]?.successor ?? replies[index] ?? {};
      if (place) this.named(call.successor ?? call).arrival = place.arrival;
    }
    for (const holder of lock.holders) this.named(holder).token = holder.token;
    this.last = calls.at(-1) ?? this.last;
  }

  private callFor(action: Action, step: Step): Call {
    const { ms, stray } = step;
    const { holders, waiters, restMs, handedOff } = this.stores.lock;
    // Other calls would achieve little on a free lock.
    const isFree = holders.length === 0 && !restMs && !handedOff;
    if (action === 'poll') return { method: 'acquire', ...this.attempt(step, 'known') };
    if (action === 'queue' || (isFree && stray === 'no')) return { method: 'acquire', ...this.attempt(step, 'new') };
    if (action === 'try') {
      return { method: 'acquire', ...this.attempt(step, stray === 'no' ? 'new' : 'known'), queue: undefined };
    }
    if (action === 'resend' && this.last && (this.last.method !== 'join' || this.mayJoinAgain(this.last, step))) {
      return this.last;
    }
    if (action === 'cutCooldown') {
      return { method: 'release', member: 'minHold', token: 0, minHoldMs: step.isCutToZero ? 0 : ms };
    }
    if (action === 'forceAll') return { method: 'force', by: 'an operator' };

    const canWait = action === 'leave' || action === 'forceMember';
    const caller = this.choose(canWait ? [...holders, ...waiters] : holders, step);
    const { member, share } = caller;
    const { token } = (stray === 'token' && pickFrom(this.members, step)) || caller;
    if (action === 'leave') return { method: 'release', member, share, minHoldMs: 0 };
    if (action === 'forceMember') return { method: 'force', member, by: 'an operator' };
    if (action === 'release') {
      const minHold = { none: { minHoldMs: 0 }, running: { restMs: ms }, justOver: { restMs: 0 } }[step.minHold];
      return { method: 'release', member, token, share, ...minHold, successor: this.successorOf(caller, step) };
    }
    if (action === 'join' || action === 'joinAgain') {
      const isAgain = action === 'joinAgain' && caller.joinedToken === token && this.mayJoinAgain(caller, step);
      const joiner = isAgain ? caller : this.newMember(step);
      joiner.joinedToken = token;
      return { method: 'join', member: joiner.member, token, leaseMs: ms };
    }
    if (action === 'reduce') return { method: 'reduce', member, token, share };
    if (action === 'handOff') return { method: 'handOff', member, token, keepMs: ms };
    if (action === 'raiseFence') return { method: 'raiseFence', token, keepMs: ms };
    if (action === 'keep') {
      return { method: 'keep', member, token, answer: step.isEmptyResult ? '' : `result ${step.pick}`, keepMs: ms };
    }
    return { method: 'renew', member, token, share, leaseMs: ms };
  }

  private attempt(step: Step, by: 'new' | 'known') {
    const { holders, waiters } = this.stores.lock;
    const known = by === 'known' ? this.choose([...holders, ...waiters], step) : undefined;
    // The owner of a joined lock has its reply, so only a network can repeat its attempt, and the memory store has none.
    const mayRepeat = known && (this.kind !== 'joined' || isAmong(waiters, known));
    const { member, share, arrival } = mayRepeat ? known : this.newMember(step);
    return { member, share, leaseMs: step.ms, queue: { arrival, unseen: step.isUnseen || undefined } };
  }

  private successorOf(caller: Member, step: Step): Call['successor'] {
    if (step.successor === 'none' || caller.share) return undefined;
    const { member, leaseMs, queue } = this.attempt(step, step.successor);
    if (member === caller.member || isAmong(this.stores.lock.holders, { member })) return undefined;
    return { member, leaseMs, ...queue };
  }

  /** A member that has lost the lock must not join again, and it could lose it during a wait. */
  private mayJoinAgain(joiner: Named, { wait }: Step): boolean {
    return wait === 0 && isAmong(this.stores.lock.holders, joiner);
  }

  private choose(likely: readonly Named[], step: Step): Member {
    if (step.stray === 'member' || likely.length === 0) {
      return pickFrom(this.members.slice(-RECENT_MEMBERS), step) ?? this.newMember(step);
    }
    if (step.prefersLastCaller && this.last && isAmong(likely, this.last)) return this.named(this.last);
    return this.named(pickFrom(likely, step) as Named);
  }

  private newMember({ client, permits, limit }: Step): Member {
    const share = this.kind === 'shared' ? { permits, limit } : undefined;
    const member = { member: `${PREFIXES[client]}${this.members.length + 1}`, share, token: NEVER_ISSUED };
    this.members.push(member);
    return member;
  }

  private named({ member }: Named): Member {
    return this.members.find((each) => each.member === member) as Member;
  }
}

type Named = Pick<Call, 'member'>;

function isAmong(members: readonly Named[], { member }: Named): boolean {
  return members.some((each) => each.member === member);
}
