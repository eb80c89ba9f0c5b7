// The set-up copies `packages` to this folder, installs them there, and generates Prisma's clients. They take 900 MB, so
// they aren't among the packages that everybody installs.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.mjs';

export const ORMS_FOLDER = join(root, 'node_modules/.cache/orms');

/** Written last. It has the hash of the files that were installed. */
export const ORMS_STAMP = join(ORMS_FOLDER, 'installed');

/** No telemetry, and no download of the engines that only migrations need. */
export const PRISMA_ENV = {
  CHECKPOINT_DISABLE: '1',
  DO_NOT_TRACK: '1',
  PRISMA_DISABLE_TELEMETRY: '1',
  PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
  PRISMA_QUERY_ENGINE_LIBRARY: process.execPath,
};

export function hasOrms() {
  return existsSync(ORMS_STAMP);
}
