import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findMariadb, type MariadbBinaries } from './find-binary.mjs';
import { run } from '../run.mjs';
import { ServerProcess, startServer, userArgs } from './server-process.ts';

const database = 'flash_sale';

/** A private MariaDB (or MySQL) with an empty database; `root` needs no password. */
export class MariadbServer extends ServerProcess {
  #binaries;
  #durable;
  #args;

  /** @param options see {@link startMariadb} */
  constructor(
    binaries: MariadbBinaries,
    port: number,
    { durable = false, args = [] }: { durable?: boolean; args?: string[] } = {},
  ) {
    super(port);
    this.#binaries = binaries;
    this.#durable = durable;
    this.#args = args;
  }

  get url() {
    return `mysql://root@127.0.0.1:${this.port}/${database}`;
  }

  /** The folder arguments. Each server needs its own tmpdir, or servers interfere with each other's files. */
  get #common() {
    const folders = [`--datadir=${join(this.directory, 'data')}`, `--tmpdir=${this.directory}`];
    return ['--no-defaults', ...folders, ...userArgs];
  }

  override async start() {
    if (!existsSync(join(this.directory, 'data'))) await this.#fill();
    await super.start();
  }

  /** Makes the data folder. */
  async #fill() {
    await writeFile(join(this.directory, 'init.sql'), `CREATE DATABASE IF NOT EXISTS ${database};\n`);
    const { server, installDb } = this.#binaries;
    const common = this.#common;
    if (installDb) {
      const options = ['--auth-root-authentication-method=normal', '--skip-test-db', '--innodb-log-file-size=8M'];
      await run(installDb, [...common, ...options], { timeout: 60_000 });
    } else {
      await run(server, [...common, '--initialize-insecure'], { timeout: 60_000 });
    }
  }

  override command() {
    return {
      program: this.#binaries.server,
      args: [
        ...this.#common,
        `--init-file=${join(this.directory, 'init.sql')}`,
        `--socket=${join(this.directory, 'sql.sock')}`,
        `--pid-file=${join(this.directory, 'sql.pid')}`,
        `--port=${this.port}`,
        '--bind-address=127.0.0.1',
        '--skip-networking=0',
        '--skip-log-bin',
        `--innodb-flush-log-at-trx-commit=${this.#durable ? 1 : 0}`,
        '--innodb-buffer-pool-size=64M',
        '--loose-innodb-log-file-size=8M',
        '--loose-mysqlx=0', // MySQL's second port
        ...(process.env.TEST_SNAPSHOT_ISOLATION ? ['--innodb-snapshot-isolation=ON'] : []),
        ...this.#args,
      ],
      ready: /d: ready for connections/,
    };
  }
}

/**
 * Starts a private MariaDB with the empty database `flash_sale`, and returns when it accepts connections.
 *
 * @param options `durable`: commits survive a crash, but writes are slower. `args`: extra server arguments, which
 *   override the defaults
 */
export function startMariadb(options?: { durable?: boolean; args?: string[] }) {
  const binaries = findMariadb();
  if (!binaries) throw new Error('There is no mariadbd (or mysqld) here: run npm run setup');
  return startServer((port) => new MariadbServer(binaries, port, options));
}
