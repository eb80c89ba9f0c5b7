import type { RenewCommand } from '../store/lock-store.js';

/** A lease that a slot describes, and the client that it belongs to. */
export interface SlotText extends Pick<RenewCommand, 'key' | 'member' | 'token' | 'share'> {
  readonly client: number;
}

/** The fields of a slot, in ms. The times are those of `time.machineNow()`, except for `untilWall`. */
export const FIELD = {
  /** When a renewal by the owner is late. */
  late: 1,
  /** When the lease must not be renewed any more. */
  maxHold: 2,
  /** The length to renew the lease to. */
  leaseMs: 3,
  /** Until when the standby thread has renewed the lease; 0 if it hasn't. */
  until: 4,
  /** The same by the wall clock. */
  untilWall: 5,
  textBytes: 6,
  /** When the lease that the owner has set ends. */
  ends: 7,
} as const;

const STATE = 0;

/**
 * The states of a slot, which decide who may write it. The standby thread claims a held slot while it renews the lease.
 * Even if the owner releases the slot meanwhile, it isn't reused until the renewal has settled, because a late reply
 * would be applied to the new lease.
 */
const FREE = 0n;
const HELD = 1n;
const RENEWING = 2n;
const RELEASED = 3n;
const GONE = 4n;

const HEAD_BYTES = 64;
const SLOTS = 256;

/** The memory of many slots. */
export interface Page {
  readonly memory: SharedArrayBuffer;
  readonly slotBytes: number;
}

/** @param textBytes how long the description of a lease may be. */
export function newPage(textBytes: number): Page {
  const slotBytes = HEAD_BYTES + textBytes;
  return { memory: new SharedArrayBuffer(SLOTS * slotBytes), slotBytes };
}

export function slotsIn({ memory, slotBytes }: Page): Slot[] {
  return Array.from({ length: SLOTS }, (_, index) => new Slot(memory, index * slotBytes, slotBytes));
}

/** One lease in the memory that the threads share. The owner is the thread that holds the lock. */
export class Slot {
  private readonly fields: BigInt64Array;
  private readonly text: Buffer;

  constructor(memory: SharedArrayBuffer, offset: number, bytes: number) {
    this.fields = new BigInt64Array(memory, offset, HEAD_BYTES / BigInt64Array.BYTES_PER_ELEMENT);
    this.text = Buffer.from(memory, offset + HEAD_BYTES, bytes - HEAD_BYTES);
  }

  get textBytes(): number {
    return this.text.length;
  }

  get(field: number): number {
    return Number(Atomics.load(this.fields, field));
  }

  /** Rounds down, so that no lease seems longer than it is. */
  set(field: number, ms: number): void {
    Atomics.store(this.fields, field, BigInt(Math.floor(Math.min(ms, Number.MAX_SAFE_INTEGER))));
  }

  /** Called by the owner to describe a lease in a free slot. The standby thread ignores the slot until {@link hold}. */
  describe(text: string): void {
    this.set(FIELD.textBytes, this.text.write(text));
    this.set(FIELD.until, 0);
  }

  hold(): void {
    Atomics.store(this.fields, STATE, HELD);
  }

  get isGone(): boolean {
    return Atomics.load(this.fields, STATE) === GONE;
  }

  get isHeld(): boolean {
    return Atomics.load(this.fields, STATE) === HELD;
  }

  get isFree(): boolean {
    return Atomics.load(this.fields, STATE) === FREE;
  }

  /** Called by the owner when the lease has ended. Returns whether the slot can be reused at once. */
  release(): boolean {
    // The standby thread may claim or settle the slot between these two steps.
    for (;;) {
      const state = Atomics.load(this.fields, STATE);
      if (this.change(state, state === RENEWING ? RELEASED : FREE)) return state !== RENEWING;
    }
  }

  /** Called by the standby thread before it renews the lease. Returns undefined if the slot holds none. */
  claim(): SlotText | undefined {
    if (!this.change(HELD, RENEWING)) return undefined;
    return JSON.parse(this.text.toString('utf8', 0, this.get(FIELD.textBytes))) as SlotText;
  }

  /** Called by the standby thread when the renewal has settled. */
  settle(isGone: boolean): void {
    if (!this.change(RENEWING, isGone ? GONE : HELD)) Atomics.store(this.fields, STATE, FREE);
  }

  private change(from: bigint, to: bigint): boolean {
    return Atomics.compareExchange(this.fields, STATE, from, to) === from;
  }
}
