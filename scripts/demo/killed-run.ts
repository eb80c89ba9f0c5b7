import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';

/** The lease of the app's report, in ms. */
const ttl = 10_000;

/**
 * @typedef {object} KilledRun
 * @property {string} killed the node that was running the report
 * @property {string} finishedBy the node that completed the same tick
 * @property {number} attempt the number of the attempt that completed the tick
 * @property {number} ms from the kill until that attempt began
 * @property {number} ttl
 */

/**
 * Kills the node that is running the report, and waits until another one has finished that tick.
 *
 * @param {{ nodes: import('../../testkit/sale/nodes.ts').Nodes, database: import('../../testkit/sale/database.ts').Database }} where
 * @returns {Promise<KilledRun>}
 */
export async function killRun({ nodes, database }) {
  const { node, tick } = await killInMidRun(nodes.all, database.url);
  const killedAt = Date.now();
  const others = nodes.all.filter((other) => other !== node);
  const retry = await findRun(others, 'finished the killed run', (run) => run.tick === tick && run.done === true);
  return { killed: node.name, finishedBy: retry.node.name, attempt: retry.attempt ?? 0, ms: retry.at - killedAt, ttl };
}

/**
 * Kills a node in mid-run. A run takes only a few ms, so a table lock blocks it until the node is dead.
 *
 * @param {import('../../testkit/sale/node.ts').SaleNode[]} nodes
 * @param {string} databaseUrl
 */
async function killInMidRun(nodes, databaseUrl) {
  const connection = await createConnection(databaseUrl);
  try {
    await connection.query('LOCK TABLES voucher_order WRITE');
    const lockedAt = Date.now();
    // A run that began just before the table lock is stuck too, unless it's about to end.
    const isStuck = (/** @type {number} */ at) => at > lockedAt || (at > lockedAt - 2_000 && Date.now() > at + 5_000);
    const run = await findRun(nodes, 'began the report', ({ at, done }) => done === false && isStuck(at));
    await run.node.kill();
    return run;
  } finally {
    await connection.end();
  }
}

/**
 * @param {import('../../testkit/sale/node.ts').SaleNode[]} nodes
 * @param {string} what for the error
 * @param {(run: import('../../testkit/sale/node.ts').Firing) => boolean} matches
 */
async function findRun(nodes, what, matches) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(100)) {
    for (const node of nodes) {
      const run = (await node.stats()).firings.findLast(matches);
      if (run) return { ...run, node };
    }
  }
  throw new Error(`No node ${what} within a minute`);
}
