import type { Clicks } from '../../testkit/sale/clicks.ts';

export const connectionsPerNode = 32;

interface Rush {
  /** Response counts by status. */
  answers: Record<string, number>;
  /** The time from the start of the rush to each response, in ms, ascending. */
  waits: number[];
  /** Until the last response. */
  ms: number;
}

/**
 * All users click at the same moment, each on all nodes. Clicks queue when no connection is free.
 *
 * @param urls of the route on each node
 */
export async function rush(clicks: Clicks, urls: string[], users: number): Promise<Rush> {
  const answers: Record<string, number> = {};
  const waits: number[] = [];
  const started = performance.now();
  await Promise.all(
    urls.flatMap((url) => {
      const line = Array.from({ length: users }, (_, index) => index + 1).values();
      return Array.from({ length: connectionsPerNode }, async () => {
        for (const user of line) {
          const { status } = await clicks.click(url, user);
          answers[status] = (answers[status] ?? 0) + 1;
          waits.push(performance.now() - started);
        }
      });
    }),
  );
  return { answers, waits, ms: performance.now() - started };
}
