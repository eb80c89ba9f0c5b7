// The random choices of a run. They don't depend on the state of the lock, so fast-check can shorten a failing run.
import * as fc from 'fast-check';

/** A lock with one owner, one that other members join, or one with shares. */
export type Kind = 'plain' | 'joined' | 'shared';

const COMMON = {
  queue: 8,
  try: 2,
  poll: 4,
  renew: 4,
  release: 7,
  leave: 2,
  forceMember: 2,
  forceAll: 1,
  resend: 1,
  toggleInbox: 1,
  expire: 2,
};

/** How often each action is drawn, relative to the others. */
const WEIGHTS = {
  plain: { ...COMMON, batch: 2, cutCooldown: 2, keep: 2, raiseFence: 2 },
  joined: { ...COMMON, queue: 5, poll: 2, release: 4, join: 7, joinAgain: 2, handOff: 7, keep: 3, batch: 1 },
  shared: { ...COMMON, reduce: 3 },
};

export type Action = { [K in Kind]: keyof (typeof WEIGHTS)[K] }[Kind];

function weighted<Name extends string>(weights: Partial<Record<Name, number>>): fc.Arbitrary<Name> {
  const entries = Object.entries(weights) as [Name, number][];
  return fc.constantFrom(...entries.flatMap(([name, weight]) => Array<Name>(weight).fill(name)));
}

const oneIn = (count: number) => fc.nat(count - 1).map((drawn) => drawn === count - 1);

/** An action ignores the details that it has no use for. */
const DETAILS = {
  /** Chooses among the members, or the ends of leases, that there are by then. See `pickFrom`. */
  pick: fc.nat(59),
  prefersLastCaller: oneIn(2),
  /** Makes a call that the store should refuse: by any recent member, or with the token of any member. */
  stray: weighted({ no: 8, member: 1, token: 1 }),
  client: fc.constantFrom('a', 'b', 'c'),
  permits: fc.constantFrom(1, 1, 2, 3),
  limit: oneIn(6).map((isLower) => (isLower ? 3 : 4)),
  isUnseen: oneIn(5),
  isEmptyResult: oneIn(6),
  isCutToZero: oneIn(4),
  minHold: weighted({ none: 8, running: 3, justOver: 1 }),
  successor: weighted({ none: 8, new: 3, known: 1 }),
  batch: fc.array(fc.constantFrom('queue', 'release', 'try', 'renew', 'poll'), { minLength: 4, maxLength: 4 }),
  /** The lease, or whichever duration the call has. */
  ms: fc.constantFrom(20_000, 9_000, 5_000, 3_000, 2_000, 700, 40, 1),
  /** How long to sleep before the call: in ms, or until a lease ends. */
  wait: fc.constantFrom<(number | 'untilEnd')[]>(0, 0, 0, 0, 1, 30, 400, 'untilEnd'),
  pastEndMs: fc.constantFrom(0, 0, 0, -1, 1),
};

const stepOf = (kind: Kind) => fc.record({ action: weighted<Action>(WEIGHTS[kind]), ...DETAILS });

export type Step = ReturnType<typeof stepOf> extends fc.Arbitrary<infer Drawn> ? Drawn : never;

/** Up to 100 steps. Each run omits a few actions, so that the others get further. */
export function stepsOf(kind: Kind): fc.Arbitrary<Step[]> {
  const steps = fc.array(stepOf(kind), { maxLength: 100, size: 'max' });
  const omitted = fc.subarray(Object.keys(COMMON), { maxLength: 5 });
  return fc.noBias(fc.tuple(steps, omitted)).map(([all, names]) => all.filter(({ action }) => !names.includes(action)));
}

/** The item that a step picks, if there is any. */
export function pickFrom<T>(items: readonly T[], { pick }: Step): T | undefined {
  return items[pick % items.length];
}
