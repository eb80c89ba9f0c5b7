#!/usr/bin/env node
// Takes screenshots of the lock dashboard and the flash sale's page, under a simulated workload.
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cleanup, cleanUpOnSignals } from '../../testkit/cleanup.ts';
import { Progress } from '../../testkit/progress.ts';
import { root } from '../../testkit/run.mjs';
import { Camera } from './camera.ts';
import { pictures } from './pictures.ts';
import { openSale } from './sale.ts';
import { openShop } from './shop.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  // The activity view shows the last 5 minutes.
  options: { minutes: { type: 'string', default: '5' } },
});
const folder = resolve(positionals[0] ?? resolve(root, 'screenshots'));
const seconds = Math.ceil(Number(values.minutes) * 60);
const cleanup = new Cleanup();
const progress = new Progress(seconds + pictures.length);

async function run() {
  const camera = await Camera.open(folder, cleanup);
  progress.begin('Opening the shop');
  const shop = await openShop(cleanup);
  progress.begin(`Doing business for ${values.minutes} minutes`);
  for (let second = 0; second < seconds; second++) {
    await sleep(1_000);
    progress.step();
  }
  progress.begin('Opening the sale');
  const urls = { ...shop, sale: await openSale(cleanup) };
  for (const picture of pictures) {
    progress.begin(`Taking ${picture.name}`);
    await camera.take(picture, urls[picture.site ?? 'shop']);
    progress.step();
  }
}

cleanUpOnSignals(cleanup);
try {
  await run();
  progress.end();
  console.log(`The pictures are in ${folder}`);
} catch (error) {
  // Ignore errors after a signal: the shutdown causes them.
  if (!cleanup.started) {
    progress.end();
    console.error(error);
    process.exitCode = 1;
  }
}
await cleanup.run();
