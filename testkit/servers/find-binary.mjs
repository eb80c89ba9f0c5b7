// Finds the programs that tests and scripts start. Debian keeps daemons in /usr/sbin, which isn't on every user's PATH.
import { accessSync, constants, existsSync, readdirSync, statSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findServerVersion, KVROCKS, MONGODB } from './server-versions.mjs';

/** Where the set-up unpacks servers without root. Not in node_modules, which `npm ci` empties meanwhile. */
export const unpackedServers = fileURLToPath(new URL('../../.servers', import.meta.url));

const usualFolders = [
  '/usr/bin',
  '/usr/sbin',
  '/usr/libexec',
  '/usr/local/bin',
  '/usr/local/sbin',
  '/opt/homebrew/bin',
  '/opt/homebrew/opt/mariadb/bin',
  '/opt/homebrew/opt/mysql/bin',
  join(unpackedServers, 'start'),
];
const macBrowsers = ['Chromium', 'Google Chrome'].map((name) => `/Applications/${name}.app/Contents/MacOS/${name}`);

/**
 * @typedef {object} MariadbBinaries
 * @property {string} server `mariadbd` or `mysqld`
 * @property {string | undefined} installDb initializes a data folder; undefined for MySQL, whose server does that
 *   itself
 */

/** @param {string} file */
function isProgram(file) {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/**
 * Finds the first of these programs that exists. Searches all folders for one name before trying the next.
 *
 * @param {...string} names
 * @returns {string | undefined} its absolute path
 */
export function findBinary(...names) {
  const folders = [...(process.env.PATH ?? '').split(delimiter).filter(Boolean), ...usualFolders];
  return names.flatMap((name) => folders.map((folder) => join(folder, name))).find(isProgram);
}

/** Finds the installed server, or the one of `SERVER_VERSIONS` that `TEST_SERVER` names. */
export function findRedisServer() {
  if (process.env.TEST_SERVER) return findServerVersion(process.env.TEST_SERVER);
  return findBinary('redis-server', 'valkey-server');
}

export function findValkeyServer() {
  return findBinary('valkey-server');
}

export function findKvrocks() {
  return findServerVersion(KVROCKS);
}

export function findMongodb() {
  return findServerVersion(MONGODB);
}

export function findTwemproxy() {
  return findBinary('nutcracker');
}

/** The Lua that Dragonfly runs scripts in. */
export function findLua54() {
  return findBinary('lua5.4');
}

/** The folder of `postgres` and `initdb`. Debian keeps one for each version, outside the PATH. */
export function findPostgres() {
  const versions = existsSync('/usr/lib/postgresql') ? readdirSync('/usr/lib/postgresql') : [];
  const debian = versions.map((version) => join('/usr/lib/postgresql', version, 'bin/initdb')).findLast(isProgram);
  const initdb = debian ?? findBinary('initdb');
  return initdb && dirname(initdb);
}

export function findPrometheus() {
  return findBinary('prometheus');
}

/** Finds the rule checker that ships with Prometheus. */
export function findPromtool() {
  return findBinary('promtool');
}

/** A browser for tests: the one that the environment variable `CHROMIUM` names, or else an installed one. */
export function findChromium() {
  // Ubuntu's chromium-browser may be a script that only says how to install it, so it comes last.
  const installed = () => findBinary('chromium', 'google-chrome', 'chromium-browser') ?? macBrowsers.find(isProgram);
  return process.env.CHROMIUM || installed();
}

/** Finds the multithreaded libfaketime, for preloading. Linux only. */
export function findFaketime() {
  if (process.platform !== 'linux') return undefined;
  const folders = ['/usr/lib', '/usr/lib64', '/usr/local/lib'].filter(existsSync);
  return folders
    .flatMap((folder) => [folder, ...readdirSync(folder).map((name) => join(folder, name))])
    .map((folder) => join(folder, 'faketime/libfaketimeMT.so.1'))
    .find(existsSync);
}

/** @returns {MariadbBinaries | undefined} */
export function findMariadb() {
  const installDb = findBinary('mariadb-install-db', 'mysql_install_db');
  const server = installDb ? findBinary('mariadbd', 'mysqld') : findBinary('mysqld');
  return server ? { server, installDb } : undefined;
}
