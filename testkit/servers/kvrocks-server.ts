import { findKvrocks } from './find-binary.mjs';
import { ServerProcess, startServer } from './server-process.ts';

/** A private Apache Kvrocks. */
export class KvrocksServer extends ServerProcess {
  get url() {
    return `redis://127.0.0.1:${this.port}`;
  }

  override command() {
    const program = findKvrocks();
    if (!program) throw new Error('There is no kvrocks here: run npm run setup -- --test-servers');
    return {
      program,
      args: ['--port', String(this.port), '--bind', '127.0.0.1', '--dir', this.directory, '--log-dir', 'stdout'],
      ready: /Ready to accept connections/,
    };
  }
}

/** Starts a private Kvrocks, and returns when it accepts commands. */
export function startKvrocks() {
  return startServer((port) => new KvrocksServer(port));
}
