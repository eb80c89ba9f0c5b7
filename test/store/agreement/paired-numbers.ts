import type { Call } from './watched-store.js';

/** A token below all that the stores issue. */
export const NEVER_ISSUED = 1e15;

/** Each store chooses its own tokens and arrival numbers. They must pair up, and be in the same order. */
export class PairedNumbers {
  private readonly redisByMemory = new Map([0, NEVER_ISSUED].map((number) => [number, number]));

  /** Returns false if the pair contradicts an earlier one. */
  pair(redis: number, memory: number): boolean {
    if (this.redisByMemory.has(memory)) return this.redisByMemory.get(memory) === redis;
    for (const [otherMemory, otherRedis] of this.redisByMemory) {
      if (redis === otherRedis || redis < otherRedis !== memory < otherMemory) return false;
    }
    this.redisByMemory.set(memory, redis);
    return true;
  }

  /** Replaces the memory store's numbers in a call with those of Redis. */
  forRedis(call: Call): Call {
    const { token, queue, successor } = call;
    const paired = (number: number | undefined) => number && this.redisByMemory.get(number);
    return {
      ...call,
      token: paired(token),
      queue: queue && { ...queue, arrival: paired(queue.arrival) },
      successor: successor && { ...successor, arrival: paired(successor.arrival) },
    };
  }
}
