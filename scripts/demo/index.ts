#!/usr/bin/env node
// Runs a flash sale on three nodes, a scheduled job and a crash, then prints a summary. `--json` prints the figures as
// the last line. `--open` keeps the pages, nodes and servers up until Ctrl-C, and enables the sale page's buttons.
import open from 'open';
import { Cleanup, cleanUpOnSignals } from '../../testkit/cleanup.ts';
import { GivenServerError } from '../../testkit/servers/given-servers.ts';
import { Progress } from '../../testkit/progress.ts';
import { routes, type Route } from '../../testkit/sale/clicks.ts';
import { createDatabase } from '../../testkit/sale/database.ts';
import { Nodes } from '../../testkit/sale/nodes.ts';
import { actions } from './actions.ts';
import { brokenClaims } from './claims.ts';
import { Control, measuring } from './control.ts';
import { watchCron, watchedSeconds } from './cron.ts';
import { ending, routeNames } from './ending.ts';
import { killRun } from './killed-run.ts';
import { runSale, showApiExamples, stockApiExamples, type Where } from './sale.ts';
import { startServers, type Servers } from './servers.ts';
import { measureSpeed, turns } from './speed.ts';
import { measureTakeover } from './takeover.ts';

const json = process.argv.includes('--json');
const staysOpen = process.argv.includes('--open');
const report = (error: unknown) => console.error(error instanceof GivenServerError ? error.message : error);
const cleanup = new Cleanup(report);
const control = new Control();
const progress = new Progress(4 + 2 * routes.length + turns.length + watchedSeconds);

async function step<T>(label: string, work: () => Promise<T>) {
  progress.begin(label);
  const result = await work();
  progress.step();
  return result;
}

/** Runs `work` once for each purchase route. */
async function byEachRoute<T>(label: string, work: (route: Route) => Promise<T>) {
  const results = {} as Record<Route, T>;
  for (const route of routes) results[route] = await step(`${label}: ${routeNames[route]}`, () => work(route));
  return results;
}

/**
 * Starts three nodes with their own database and key prefix, and runs a sale on each route.
 *
 * @param buttons the variable that turns on the page's buttons, if any
 */
async function startAndSell(servers: Servers, safetyNets: 'on' | 'off', buttons: NodeJS.ProcessEnv = {}) {
  const label = safetyNets === 'on' ? 'Sale, database checks on' : 'Sale, database checks off';
  const database = await createDatabase(servers.database.url, `${servers.name}_${safetyNets}`, cleanup);
  const env = {
    ...buttons,
    REDIS_URL: servers.redis.url,
    REDIS_PREFIX: `${servers.name}:${safetyNets}`,
    DATABASE_URL: database.url,
    FLASH_SALE_SAFETY_NETS: safetyNets,
  };
  const nodes = await step(`${label}: starting 3 app nodes`, () => Nodes.start(3, env, cleanup));
  progress.tell(`Watch ${safetyNets === 'on' ? 'the remaining sales' : 'the first sales'} live: ${nodes.urls[0]}`);
  const where = { nodes, database };
  if (buttons.DEMO_CONTROL_URL) await stockApiExamples(where, env);
  return { where, sales: await byEachRoute(label, (route) => runSale(route, where)) };
}

async function sellWithSafetyNets(servers: Servers) {
  const buttons = staysOpen ? { DEMO_CONTROL_URL: await control.listen(cleanup) } : {};
  control.tell(measuring);
  const { where, sales } = await startAndSell(servers, 'on', buttons);
  progress.begin('Measuring the speed of each route');
  const speed = await measureSpeed(where, () => progress.step());
  progress.begin('Testing a scheduled task and crashes');
  return { where, sales, speed };
}

/** @param where its nodes are stopped afterwards */
async function watchJobAndCrashes({ redis, name }: Servers, where: Where) {
  const [cron, takeover] = await Promise.all([
    watchCron(where.nodes, () => progress.step()),
    measureTakeover({ redisUrl: redis.url, prefix: `${name}:takeover`, cleanup }),
  ]);
  const killedRun = await killRun(where);
  await where.nodes.stop();
  progress.step();
  return { cron, takeover, killedRun };
}

async function run() {
  const servers = await step('Preparing Redis and the database', () =>
    startServers(cleanup, (line) => progress.tell(line)),
  );
  const bare = await startAndSell(servers, 'off');
  // Waiting for ticks and leases needs little CPU, so the first nodes do that while new nodes run the next sales.
  const [{ where, sales, speed }, watched] = await Promise.all([
    sellWithSafetyNets(servers),
    watchJobAndCrashes(servers, bare.where),
  ]);
  const results = { unprotected: bare.sales, protected: sales, speed, ...watched };
  if (staysOpen) {
    await showApiExamples(where);
    control.nodes = where.nodes.all;
    control.actions = actions(control, where, servers.redis, cleanup);
    control.tell('The demo has finished measuring, and the buttons work');
  }
  return { results, broken: brokenClaims(results), url: where.nodes.urls[0] ?? '' };
}

cleanUpOnSignals(cleanup);
try {
  const { results, broken, url } = await run();
  if (!staysOpen) await cleanup.run();
  progress.end();
  if (!json) console.log(ending(results));
  for (const claim of broken) console.error(`The demo expected this, but it didn't happen: ${claim}`);
  if (broken.length > 0) process.exitCode = 1;
  if (json) console.log(JSON.stringify(results));
  if (staysOpen) {
    console.error(
      `The sale's page is at ${url}, its routes at ${url}/api and the lock dashboard at ${url}/locks, until you press Ctrl-C.`,
    );
    if (process.env.ADMIN_PASSWORD)
      console.error('For the buttons and the dashboard, log in as admin, with your ADMIN_PASSWORD.');
    await open(url).catch(() => {}); // there may be no browser here
    setInterval(() => {}, 60_000); // keeps the process alive
  } else if (!json) {
    console.log('To watch a sale in your browser, and kill a node or restart Redis during it: npm run demo -- --open');
  }
} catch (error) {
  // Ignore errors after a signal: the shutdown causes them.
  if (!cleanup.started) {
    progress.end();
    report(error);
    process.exitCode = 1;
  }
  await cleanup.run();
}
