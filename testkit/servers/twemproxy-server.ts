import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { findTwemproxy } from './find-binary.mjs';
import { freePort } from './free-port.ts';
import { ServerProcess, startServer } from './server-process.ts';
import { until } from '../until.ts';

/** @typedef {{ redisPort: number, password?: string }} TwemproxyOptions */

/** A private twemproxy in front of one Redis. */
export class TwemproxyServer extends ServerProcess {
  #options;
  #statsPort = 0;

  /** @param {number} port @param {TwemproxyOptions} options */
  constructor(port, options) {
    super(port);
    this.#options = options;
  }

  get #config() {
    return join(this.directory, 'twemproxy.yml');
  }

  /** @override */
  async start() {
    const { redisPort, password } = this.#options;
    const pool = [
      `listen: 127.0.0.1:${this.port}`,
      'redis: true',
      ...(password ? [`redis_auth: ${password}`] : []),
      'servers:',
      `  - 127.0.0.1:${redisPort}:1`,
    ];
    await writeFile(this.#config, `locks:\n${pool.map((line) => `  ${line}\n`).join('')}`);
    this.#statsPort = await freePort();
    await super.start();
    // twemproxy logs nothing when it starts listening, so poll the port.
    await until('twemproxy listens', async () => accepts(this.port));
  }

  /** @override */
  command() {
    const program = findTwemproxy();
    if (!program) throw new Error('There is no nutcracker here: run npm run setup -- --test-servers');
    return {
      program,
      args: ['-c', this.#config, '-a', '127.0.0.1', '-s', String(this.#statsPort), '-o', ''],
      ready: /started on pid/,
    };
  }
}

/** @param {number} port @returns {Promise<boolean>} */
function accepts(port) {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => {
      socket.destroy();
      resolve(true);
    }).on('error', () => resolve(false));
  });
}

/** Starts a private twemproxy, and returns when it accepts commands. @param {TwemproxyOptions} options */
export function startTwemproxy(options) {
  return startServer((port) => new TwemproxyServer(port, options));
}
