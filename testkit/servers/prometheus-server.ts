import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findPrometheus } from './find-binary.mjs';
import { ServerProcess, startServer } from './server-process.ts';

interface PrometheusOptions {
  /** The host and port of the app, whose `/metrics` is scraped five times a second. */
  target: string;
  /** The file of alerting rules. */
  rules: string;
}

/** A private Prometheus that scrapes one app. */
export class PrometheusServer extends ServerProcess {
  #program;
  #options;

  constructor(program: string, port: number, options: PrometheusOptions) {
    super(port);
    this.#program = program;
    this.#options = options;
  }

  get url() {
    return `http://127.0.0.1:${this.port}`;
  }

  get #config() {
    return join(this.directory, 'prometheus.json');
  }

  override async start() {
    const { target, rules } = this.#options;
    const config = {
      global: { scrape_interval: '200ms', scrape_timeout: '200ms', evaluation_interval: '1s' },
      rule_files: [rules],
      scrape_configs: [{ job_name: 'app', static_configs: [{ targets: [target] }] }],
    };
    await writeFile(this.#config, JSON.stringify(config)); // JSON is valid YAML
    await super.start();
  }

  override command() {
    return {
      program: this.#program,
      args: [
        `--config.file=${this.#config}`,
        `--storage.tsdb.path=${join(this.directory, 'data')}`,
        `--web.listen-address=127.0.0.1:${this.port}`,
      ],
      ready: /Server is ready to receive web requests/,
    };
  }
}

/** Starts a private Prometheus, and returns when it answers. */
export function startPrometheus(options: PrometheusOptions) {
  const program = findPrometheus();
  if (!program) throw new Error('There is no prometheus here: run npm run setup -- --test-servers');
  return startServer((port) => new PrometheusServer(program, port, options));
}
