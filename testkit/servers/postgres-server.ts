import { existsSync } from 'node:fs';
import { chown } from 'node:fs/promises';
import { join } from 'node:path';
import { findPostgres } from './find-binary.mjs';
import { run } from '../run.mjs';
import { ServerProcess, startServer } from './server-process.ts';

/** PostgreSQL refuses to run as root, so it runs as `nobody` then. */
const uid = process.getuid?.() === 0 ? 65_534 : undefined;

/** A private PostgreSQL; the user `postgres` needs no password. */
export class PostgresServer extends ServerProcess {
  #programs;

  /** @param programs the folder of `postgres` and `initdb` */
  constructor(programs: string, port: number) {
    super(port);
    this.#programs = programs;
  }

  get url() {
    return `postgres://postgres@127.0.0.1:${this.port}/postgres`;
  }

  override async start() {
    if (!existsSync(join(this.directory, 'data'))) {
      if (uid !== undefined) await chown(this.directory, uid, uid);
      const args = ['--pgdata=data', '--username=postgres', '--auth=trust', '--no-sync', '--no-locale'];
      await run(join(this.#programs, 'initdb'), args, { cwd: this.directory, uid, timeout: 60_000 });
    }
    await super.start();
  }

  override command() {
    return {
      program: join(this.#programs, 'postgres'),
      args: ['-D', 'data', '-p', String(this.port), '-h', '127.0.0.1', '-k', this.directory, '-F'],
      ready: /ready to accept connections/,
      uid,
    };
  }
}

/** Starts a private PostgreSQL, and returns when it accepts connections. */
export function startPostgres() {
  const programs = findPostgres();
  if (!programs) throw new Error('There is no postgres here: run npm run setup -- --test-servers');
  return startServer((port) => new PostgresServer(programs, port));
}
