import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The servers that the long suite runs on besides this machine's own, as conda-forge names them, oldest first. */
export const SERVER_VERSIONS = ['redis-server=6.2', 'redis-server=7', 'redis-server=8', 'valkey-server=9'];

/** A server that isn't Redis, with a spec of its own. */
export const KVROCKS = 'kvrocks=2.14';

/** The server for the spec of Mongoose. */
export const MONGODB = 'mongodb=8';

/**
 * The folder in which the set-up installs a server version.
 *
 * @param {string} version
 */
export function folderOfVersion(version) {
  return fileURLToPath(new URL(`../../node_modules/.cache/servers/${version.replace('=', '-')}`, import.meta.url));
}

/**
 * The binary of a server version, if it's installed.
 *
 * @param {string} version
 */
export function findServerVersion(version) {
  const program = join(folderOfVersion(version), 'bin', version === MONGODB ? 'mongod' : version.replace(/=.*/, ''));
  return existsSync(program) ? program : undefined;
}
