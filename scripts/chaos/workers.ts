import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { COMPILE_CACHE } from '../../testkit/compile-cache.ts';
import { clock } from '../../testkit/history/critical-section.ts';
import { holdsOf } from '../../testkit/history/history.ts';
import type { Paid } from '../../testkit/history/payments.ts';
import { Janitor } from '../../testkit/janitor.mjs';

const SCRIPT = fileURLToPath(new URL('../../testkit/history/worker.ts', import.meta.url));

/** How long a process may take to exit, and all processes to acquire a lock on a busy machine, in ms. */
const ENDS_WITHIN_MS = 30_000;
const WORKS_WITHIN_MS = 120_000;
/** How long a process may take to report why it hasn't exited, in ms. */
const ANSWERS_WITHIN_MS = 2_000;

/** A process that acquires locks in a loop. */
class Worker {
  child;
  ended;
  #said: { readonly event: string }[] = [];
  #errors = '';
  #killedAt: number | undefined;

  /** @param config see testkit/history/worker.ts */
  constructor(config: object) {
    const env = { ...process.env, ...(!Reflect.get(config, 'library') && COMPILE_CACHE) };
    this.child = spawn(process.execPath, [SCRIPT, JSON.stringify(config)], { env });
    // The child exits by itself when this process dies, unless the child is paused at that moment.
    const janitor = new Janitor();
    janitor.watch(this.child.pid);
    createInterface({ input: this.child.stdout }).on('line', (line) => this.#said.push(JSON.parse(line)));
    this.child.stderr.on('data', (chunk) => (this.#errors += String(chunk)));
    this.child.stdin.on('error', () => undefined); // the child has exited
    this.ended = once(this.child, 'close').finally(() => janitor.watch(undefined));
  }

  kill() {
    this.child.kill('SIGCONT');
    this.child.kill('SIGKILL');
    this.#killedAt ??= clock();
  }

  /** Why the process exited abnormally, or undefined if it exited cleanly or was killed on purpose. */
  get crash() {
    const { exitCode } = this.child;
    if (this.#killedAt !== undefined || (exitCode === 0 && this.#errors === '')) return undefined;
    return this.#errors || `it ended with code ${exitCode}`;
  }

  get holds() {
    return holdsOf(this.#said, this.#killedAt);
  }

  get paid() {
    const said = this.#said.filter(({ event }) => event === 'paid') as unknown[];
    return said as Paid[];
  }

  /** Asks the process what it is waiting for. */
  async whyNotEnded() {
    this.child.kill('SIGUSR2');
    await sleep(ANSWERS_WITHIN_MS);
    return JSON.stringify(this.#said.findLast(({ event }) => event === 'asked') ?? this.#said.at(-1));
  }
}

/** The processes of a run. */
export class Workers {
  #number = 0;
  /** The running workers. */
  #running: Worker[];
  /** All workers, past and present. */
  #all: Worker[] = [];
  #config;
  #stuck: string[] = [];

  /** @param config each worker's config, except its name; `routes` lists the ways to connect to the servers */
  constructor(count: number, config: { seed: number; routes: object[] } & Record<string, unknown>) {
    this.#config = config;
    this.#running = Array.from({ length: count }, () => this.#start());
  }

  #start() {
    const number = ++this.#number;
    // Every third worker has no thread, like a bundled app, so it loses its locks while its event loop is blocked.
    const watchdog = number % 3 === 0 ? 'main' : undefined;
    const { routes, ...config } = this.#config;
    const worker = new Worker({
      ...config,
      servers: routes[Math.floor(number / 2) % routes.length],
      name: `process ${number}`,
      seed: this.#config.seed + number,
      watchdog,
    });
    this.#all.push(worker);
    return worker;
  }

  /**
   * Kills a process, and starts another one in its place.
   *
   * @param pick from 0 to 1
   */
  replace(pick: number) {
    const index = Math.floor(pick * this.#running.length);
    this.#running[index]?.kill();
    this.#running[index] = this.#start();
  }

  /**
   * Pauses a process with SIGSTOP, then resumes it.
   *
   * @param pick from 0 to 1
   */
  async stop(pick: number, ms: number) {
    const { child } = this.#running[Math.floor(pick * this.#running.length)] ?? {};
    child?.kill('SIGSTOP');
    await sleep(ms);
    child?.kill('SIGCONT');
  }

  /**
   * Keeps the event loop of a process busy for a while.
   *
   * @param pick from 0 to 1
   */
  async block(pick: number, ms: number) {
    this.#running[Math.floor(pick * this.#running.length)]?.child.stdin.write(`block ${Math.round(ms)}\n`);
    await sleep(ms);
  }

  /** Waits until every running worker has held a lock. */
  async untilAllWork() {
    const deadline = performance.now() + WORKS_WITHIN_MS;
    while (!this.#running.every(({ holds }) => holds.length > 0)) {
      const crashed = this.#running.find(({ child, crash }) => child.exitCode !== null && crash);
      if (crashed) throw new Error(`A process has ended: ${crashed.crash}`);
      if (performance.now() > deadline)
        throw new Error(`Not every process has held a lock within ${WORKS_WITHIN_MS} ms`);
      await sleep(50);
    }
  }

  /** Waits until every worker has acquired another lock. No other figure would reveal one that stays locked out. */
  async untilAllRecover() {
    const since = clock();
    const isOut = ({ child, holds }: Worker) => child.exitCode === null && !holds.some(({ from }) => from > since);
    while (this.#running.some(isOut) && clock() - since < WORKS_WITHIN_MS) await sleep(200);
    if (this.#running.some(isOut))
      this.#stuck.push(`a process got no lock within ${WORKS_WITHIN_MS} ms of the last fault`);
  }

  /** Shuts down all processes, letting calls in progress finish. */
  async finish() {
    await Promise.all(
      this.#running.map(async (worker) => {
        worker.child.stdin.write('finish\n');
        const ended = await Promise.race([worker.ended, sleep(ENDS_WITHIN_MS, undefined, { ref: false })]);
        if (ended === undefined) {
          this.#stuck.push(`a process did not end within ${ENDS_WITHIN_MS} ms: ${await worker.whyNotEnded()}`);
          worker.kill();
          await worker.ended;
        }
      }),
    );
  }

  /** Kills all processes immediately. */
  kill() {
    for (const worker of this.#running) worker.kill();
  }

  get holds() {
    return this.#all.flatMap(({ holds }) => holds);
  }

  get paid() {
    return this.#all.flatMap(({ paid }) => paid);
  }

  /** Why processes crashed or got stuck. An unhandled rejection crashes its process. */
  get crashes() {
    return [...this.#all.flatMap(({ crash }) => crash ?? []), ...this.#stuck];
  }
}
