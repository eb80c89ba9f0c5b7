/** A server's round-trip times and clock offset. */
export interface Timing {
  /** The median of the round trips, in ms. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** How far the server's clock is ahead of ours, in ms. */
  readonly aheadMs: number;
}

const ROUNDS = 3;

/** The number of samples in a round. A distant server gets fewer, to stay within `ROUND_MS`. */
const MAX_SAMPLES = 100;
const MIN_SAMPLES = 10;
const ROUND_MS = 1_000;

/** A slower p99 may be caused by load on this machine, so another round is measured. */
const QUIET_MS = 5;

/** Measures a server with TIME. The best of a few rounds counts, so that local load isn't taken for a slow network. */
export async function measureTiming(time: () => Promise<unknown>): Promise<Timing> {
  let best = await measureRound(time);
  for (let rounds = 1; rounds < ROUNDS && best.p99Ms > QUIET_MS; rounds++) {
    const next = await measureRound(time);
    if (next.p99Ms < best.p99Ms) best = next;
  }
  return best;
}

async function measureRound(time: () => Promise<unknown>): Promise<Timing> {
  const samples: { readonly ms: number; readonly aheadMs: number }[] = [];
  const until = performance.now() + ROUND_MS;
  const shouldContinue = (): boolean => samples.length < MIN_SAMPLES || performance.now() < until;
  while (samples.length < MAX_SAMPLES && shouldContinue()) {
    const before = performance.now();
    const [seconds, micros] = (await time()) as [string, string];
    const ms = performance.now() - before;
    const serverMs = Number(seconds) * 1_000 + Number(micros) / 1_000;
    samples.push({ ms, aheadMs: serverMs - (Date.now() - ms / 2) });
  }
  samples.sort((a, b) => a.ms - b.ms);
  const at = (share: number): number => samples[Math.ceil(share * samples.length) - 1]?.ms ?? NaN;
  // The fastest reply leaves the least uncertainty about when the server read its clock.
  return { p50Ms: at(0.5), p99Ms: at(0.99), aheadMs: samples[0]?.aheadMs ?? NaN };
}
