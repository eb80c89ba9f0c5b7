import { inspect } from 'node:util';

/** Matches a client's instance ID: its host, its process ID and 128 random bits. */
const INSTANCE = /[\w.-]+-\d+-[0-9a-f]{32}/g;

/** Frequent commands that the trace omits, because they say nothing about locks. */
const SILENT = ['SCRIPT', 'INFO', 'time'];

/** A readable log of a run, with one line per event. */
export class Trace {
  /** @type {string[]} */
  lines = [];
  /** Machine names, keyed by their clients' instance IDs. @type {Map<string, string>} */
  #names = new Map();

  /**
   * @param {import('./world/scheduler.ts').Scheduler} scheduler
   * @param {Map<string, string>} scripts script names, keyed by Lua source
   */
  constructor(scheduler, scripts) {
    this.scheduler = scheduler;
    this.scripts = scripts;
  }

  /** @param {string} line */
  add(line) {
    const readable = line.replace(INSTANCE, (instance) => this.#names.get(instance) ?? instance);
    this.lines.push(`${this.scheduler.now.toFixed(2).padStart(10)} ms  ${readable}`);
  }

  /**
   * Logs a command and the server's reply.
   *
   * @param {import('./world/network.ts').Line} line
   * @param {string} name
   * @param {readonly import('./redis/server.ts').Arg[]} args
   * @param {unknown} answer
   */
  answered({ machine, server }, name, args, answer) {
    if (SILENT.includes(name) || String(answer).startsWith('run_id:')) return;
    for (const [instance] of String(args).matchAll(INSTANCE)) {
      if (!this.#names.has(instance)) this.#names.set(instance, machine.name);
    }
    const script = name === 'evalsha' && this.scripts.get(server.sourceOf(String(args[0])));
    const count = script ? Number(args[1]) : 0;
    const what = script
      ? `${script} ${args.slice(2, 2 + count)[0]}, ${args.slice(2 + count).join(' ')}`
      : `${name} ${args.join(' ')}`;
    const said = answer instanceof Error ? answer.message : inspect(answer, { breakLength: Infinity });
    this.add(`${machine.name} asked ${server.machine.name} to ${what.slice(0, 200)} → ${said}`);
  }
}
