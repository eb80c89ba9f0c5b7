/**
 * One planned fault: the pause before it, its kind, its target and its duration. Each fault derives its target from
 * `pick`, a number from 0 to 1.
 */
export interface Step {
  pauseMs: number;
  kind: string;
  pick: number;
  /** The fraction (0 to 1) of the maximum duration for this kind of fault. */
  share: number;
}

/** In ms. */
export interface Pauses {
  min: number;
  max: number;
}

const PAUSES: Pauses = { min: 200, max: 900 };

/**
 * Generates an endless sequence of faults, which is the same for the same seed and kinds. Every kind occurs once before
 * any repeats.
 */
export function* planOf(seed: number, kinds: readonly string[], { min, max }: Pauses = PAUSES): Generator<Step, never> {
  const random = randomOf(seed);
  for (;;) {
    for (const kind of shuffled(kinds, random)) {
      const pauseMs = Math.round(min + random() * (max - min));
      yield { pauseMs, kind, pick: random(), share: random() };
    }
  }
}

/**
 * Returns a seeded generator of pseudorandom numbers from 0 to 1 (mulberry32).
 *
 * @see https://gist.github.com/tommyettinger/46a874533244883189143505d203312c
 */
export function randomOf(seed: number) {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

function shuffled(items: readonly string[], random: () => number) {
  const left = [...items];
  return items.map(() => left.splice(Math.floor(random() * left.length), 1)[0] ?? '');
}
