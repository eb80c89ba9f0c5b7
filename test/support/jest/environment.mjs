import { TestEnvironment } from 'jest-environment-node';
import { setTimeout as sleep } from 'node:timers/promises';

/** The resources that keep a process alive and that a spec may leak. Jest's own pipes and sockets are always open. */
const kinds = /^(?:Timeout|Immediate|TCP|TLS|UDP|Process|Worker|MessagePort|FSEvent)/;
const graceMs = 5_000;

/** Counts this process's open resources by kind. */
function open() {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const kind of process.getActiveResourcesInfo()) {
    if (kinds.test(kind)) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  return counts;
}

/**
 * Jest's Node environment, but a spec fails if it leaves a connection, timer, server or process open. Such a leak would
 * keep Jest's worker alive, and disturb later specs.
 */
export default class Environment extends TestEnvironment {
  #before = open();
  #hasFailed = false;

  /** @param {ConstructorParameters<typeof TestEnvironment>} args */
  constructor(...args) {
    super(...args);
    // Each spec has a copy of the environment variables, which its project may add to.
    Object.assign(this.global.process.env, args[0].projectConfig.testEnvironmentOptions.env);
  }

  /** @override */
  async setup() {
    await super.setup();
    // A worker process has none of Jest's timers. The main process has one that ends about now.
    if (!process.send) await sleep(100);
    this.#before = open();
  }

  /** @param {import('@jest/types').Circus.Event} event */
  handleTestEvent(event) {
    if (event.name === 'test_start') this.global['failureNote'] = undefined;
    if (event.name !== 'test_done' || event.test.errors.length === 0) return;
    this.#hasFailed = true;
    // A fixture can say how to repeat the test, but only the environment learns that it has failed.
    const note = this.global['failureNote'];
    if (typeof note === 'string') event.test.errors.push(Object.assign(new Error(note), { stack: note }));
  }

  /** @override */
  async teardown() {
    const left = await this.#left();
    await super.teardown();
    // Jest would show this error instead of the test failures, which may have caused the leak.
    if (left.length > 0 && !this.#hasFailed) throw new Error(`This spec has left open: ${left.join(', ')}`);
  }

  async #left() {
    for (let waited = 0; ; waited += 10) {
      const left = [...open()].flatMap(([kind, count]) => {
        const more = count - (this.#before.get(kind) ?? 0);
        return more > 0 ? `${more} ${kind}` : [];
      });
      if (left.length === 0 || waited >= graceMs) return left;
      await sleep(10);
    }
  }
}
