export const connectionsPerNode = 32;

/**
 * @typedef {object} Rush
 * @property {Record<string, number>} answers response counts by status
 * @property {number[]} waits the time from the start of the rush to each response, in ms, ascending
 * @property {number} ms until the last response
 */

/**
 * All users click at the same moment, each on all nodes. Clicks queue when no connection is free.
 *
 * @param {import('../../testkit/sale/clicks.ts').Clicks} clicks
 * @param {string[]} urls of the route on each node
 * @param {number} users
 * @returns {Promise<Rush>}
 */
export async function rush(clicks, urls, users) {
  /** @type {Record<string, number>} */
  const answers = {};
  /** @type {number[]} */
  const waits = [];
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
