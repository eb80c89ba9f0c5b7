import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { findTwemproxy } from './find-binary.mjs';
import { freePort } from './free-port.ts';
import { ServerProcess, startServer } from './server-process.ts';
import { until } from '../until.ts';

interface TwemproxyOptions {
  redisPort: number;
  password?: string;
}

/** A private twemproxy in front of one Redis. */
export class TwemproxyServer extends ServerProcess {
  #options;
  #statsPort = 0;

  constructor(port: number, options: TwemproxyOptions) {
    super(port);
    this.#options = options;
  }

  get #config() {
    return join(this.directory, 'twemproxy.yml');
  }

  override async start() {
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

  override command() {
    const program = findTwemproxy();
    if (!program) throw new Error('There is no nutcracker here: run npm run setup -- --test-servers');
    return {
      program,
      args: ['-c', this.#config, '-a', '127.0.0.1', '-s', String(this.#statsPort), '-o', ''],
      ready: /started on pid/,
    };
  }
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => {
      socket.destroy();
      resolve(true);
    }).on('error', () => resolve(false));
  });
}

/** Starts a private twemproxy, and returns when it accepts commands. */
export function startTwemproxy(options: TwemproxyOptions) {
  return startServer((port) => new TwemproxyServer(port, options));
}
