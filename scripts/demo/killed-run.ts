import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';
import type { Database } from '../../testkit/sale/database.ts';
import type { Firing, SaleNode } from '../../testkit/sale/node.ts';
import type { Nodes } from '../../testkit/sale/nodes.ts';

/** The lease of the app's report, in ms. */
const ttl = 10_000;

type Run = Firing & { node: SaleNode };

export interface KilledRun {
  /** The node that was running the report. */
  killed: string;
  /** The node that completed the same tick. */
  finishedBy: string;
  /** The number of the attempt that completed the tick. */
  attempt: number;
  /** From the kill until that attempt began. */
  ms: number;
  ttl: number;
}

/** Kills the node that is running the report, and waits until another one has finished that tick. */
export async function killRun({ nodes, database }: { nodes: Nodes; database: Database }): Promise<KilledRun> {
  const { node, tick } = await killInMidRun(nodes.all, database.url);
  const killedAt = Date.now();
  const others = nodes.all.filter((other) => other !== node);
  const retry = await findRun(others, 'finished the killed run', (runs) =>
    runs.find((run) => run.tick === tick && run.done),
  );
  return { killed: node.name, finishedBy: retry.node.name, attempt: retry.attempt ?? 0, ms: retry.at - killedAt, ttl };
}

/** Kills a node in mid-run. A run takes only a few ms, so a table lock blocks it until the node is dead. */
async function killInMidRun(nodes: SaleNode[], databaseUrl: string) {
  const connection = await createConnection(databaseUrl);
  try {
    await connection.query('LOCK TABLES voucher_order WRITE');
    const lockedAt = Date.now();
    // A run that began before the table lock is stuck too, unless it's about to end.
    const isStuck = ({ at, done }: Run): boolean => !done && (at > lockedAt || Date.now() > lockedAt + 5_000);
    const run = await findRun(nodes, 'began the report', (runs) => runs.slice(-1).find(isStuck));
    await run.node.kill();
    return run;
  } finally {
    await connection.end();
  }
}

/**
 * @param what for the error
 * @param pick gets the runs of all nodes, oldest first
 */
async function findRun(nodes: SaleNode[], what: string, pick: (runs: Run[]) => Run | undefined): Promise<Run> {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(100)) {
    const runs: Run[] = [];
    for (const node of nodes) {
      for (const firing of (await node.stats()).firings) if (firing.ran) runs.push({ ...firing, node });
    }
    const run = pick(runs.sort((one, other) => one.at - other.at));
    if (run) return run;
  }
  throw new Error(`No node ${what} within a minute`);
}
