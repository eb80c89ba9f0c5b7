import { existsSync, renameSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';
import { CheckoutCopy } from './checkout-copy.ts';
import { root } from './run.mjs';

/** The major version of ioredis that this run must load, if `TEST_IOREDIS` names one. */
const WANTED = process.env.TEST_IOREDIS;

/** The folders of the code that imports ioredis. Each could have its own copy. */
const IMPORTERS = ['.', 'apps/flash-sale', 'node_modules/bullmq'];

/**
 * With `TEST_IOREDIS=5`, runs this script again in a copy of the checkout whose `ioredis` is version 5, and exits.
 * Unlike a module hook, that reaches every child process and thread, whatever its flags.
 *
 * @throws if the run would load another version than the one that was asked for.
 */
export async function switchIoredis() {
  if (!WANTED) return;
  const isSwitched = existsSync(join(root, 'node_modules/ioredis6'));
  if (WANTED === '5' && !isSwitched) process.exit(await rerunOnIoredis5());
  for (const folder of IMPORTERS) {
    const { version } = createRequire(join(root, folder, 'package.json'))('ioredis/package.json');
    if (!version.startsWith(`${WANTED}.`))
      throw new Error(`TEST_IOREDIS is ${WANTED}, but "${folder}" loads ${version}`);
  }
}

async function rerunOnIoredis5() {
  const copy = await CheckoutCopy.make({ linked: true });
  const ioredis = join(copy.folder, 'node_modules/ioredis');
  renameSync(ioredis, `${ioredis}6`);
  symlinkSync('ioredis5', ioredis);
  const [, script = '', ...args] = process.argv;
  return copy.run(process.execPath, [...process.execArgv, relative(root, script), ...args]);
}
