#!/usr/bin/env node
// A flash sale on three nodes, a scheduled job and a crash, and what they have shown. `--json`: the figures as the last
// line. `--open`: the pages, the nodes and the servers stay up until Ctrl-C, and the buttons of the sale's page work.
import open from 'open';
import { Cleanup, cleanUpOnSignals } from '../lib/cleanup.mjs';
import { Progress } from '../lib/progress.mjs';
import { routes } from '../lib/sale/clicks.mjs';
import { createDatabase } from '../lib/sale/database.mjs';
import { Nodes } from '../lib/sale/nodes.mjs';
import { brokenClaims } from './claims.mjs';
import { Control } from './control.mjs';
import { watchCron, watchedSeconds } from './cron.mjs';
import { ending, ways } from './ending.mjs';
import { killRun } from './killed-run.mjs';
import { measureSpeed, runSale } from './sale.mjs';
import { startServers, UnreachableError } from './servers.mjs';
import { measureTakeover } from './takeover.mjs';
import { actions } from './actions.mjs';

const json = process.argv.includes('--json');
const staysOpen = process.argv.includes('--open');
const cleanup = new Cleanup();
const control = new Control();
const progress = new Progress(4 + 3 * routes.length + watchedSeconds);

/**
 * @template T
 * @param {string} label
 * @param {() => Promise<T>} work
 */
async function step(label, work) {
  progress.begin(label);
  const result = await work();
  progress.step();
  return result;
}

/**
 * The same by each way to buy.
 *
 * @template T
 * @param {string} label
 * @param {(route: import('../lib/sale/clicks.mjs').Route) => Promise<T>} work
 */
async function byEachRoute(label, work) {
  const results = /** @type {Record<import('../lib/sale/clicks.mjs').Route, T>} */ ({});
  for (const route of routes) results[route] = await step(`${label}: ${ways[route]}`, () => work(route));
  return results;
}

async function run() {
  const { redis, database, name } = await step('Redis and MariaDB', () => startServers(cleanup));
  const common = { REDIS_URL: redis.url, REDIS_PREFIX: name };
  const env = staysOpen ? { ...common, DEMO_CONTROL_URL: await control.listen(cleanup) } : common;

  const bare = await createDatabase(database.url, `${name}_a`, cleanup);
  const nodes = await step('Starting three nodes, without the safety nets of the database', () =>
    Nodes.start(3, { ...env, DATABASE_URL: bare.url, FLASH_SALE_SAFETY_NETS: 'off' }, cleanup),
  );
  progress.tell(`Watch it live: ${nodes.urls[0]}`);
  const unprotected = await byEachRoute('The locks alone', (route) => runSale(route, { nodes, database: bare }));

  const where = { nodes, database: await createDatabase(database.url, `${name}_b`, cleanup) };
  const guardedEnv = { DATABASE_URL: where.database.url, FLASH_SALE_SAFETY_NETS: 'on' };
  await step('Starting them again, with the safety nets', () => nodes.restart(guardedEnv));
  const guarded = await byEachRoute('With the safety nets', (route) => runSale(route, where));
  const speed = await byEachRoute('How fast', (route) => measureSpeed(route, where));

  progress.begin('A scheduled job, and a crash');
  const [{ result: cron, wrongTicks }, takeover] = await Promise.all([
    watchCron(nodes, () => progress.step()),
    measureTakeover({ redisUrl: redis.url, prefix: `${name}:takeover`, cleanup }),
  ]);
  const killedRun = await step('Killing the node that runs the job', () => killRun(where));
  const results = { unprotected, protected: guarded, speed, cron, takeover, killedRun };
  control.actions = actions(where, redis, cleanup);
  return { results, broken: brokenClaims(results, wrongTicks), url: nodes.urls[0] ?? '' };
}

cleanUpOnSignals(cleanup);
try {
  const { results, broken, url } = await run();
  if (!staysOpen) await cleanup.run();
  progress.end();
  if (!json) console.log(ending(results));
  for (const claim of broken) console.error(`This claim did not hold: ${claim}`);
  if (broken.length > 0) process.exitCode = 1;
  if (json) console.log(JSON.stringify(results));
  if (staysOpen) {
    console.error(`The sale is at ${url} and the locks at ${url}/locks, until you press Ctrl-C.`);
    await open(url).catch(() => {}); // there may be no browser here
    setInterval(() => {}, 60_000); // nothing else has to keep us alive
  } else if (!json) {
    console.log('To see it live, and to break things yourself: npm run demo -- --open');
  }
} catch (error) {
  // What fails after a signal fails because everything is being stopped.
  if (!cleanup.started) {
    progress.end();
    console.error(error instanceof UnreachableError ? error.message : error);
    process.exitCode = 1;
  }
  await cleanup.run();
}
