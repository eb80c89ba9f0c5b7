import { inspect } from 'node:util';
import type { Arg } from './redis/server.ts';
import type { Line } from './world/network.ts';
import type { Scheduler } from './world/scheduler.ts';

/** Matches a client's instance ID: its host, its process ID and 128 random bits. */
const INSTANCE = /[\w.-]+-\d+-[0-9a-f]{32}/g;

/** Frequent commands that the trace omits, because they say nothing about locks. */
const SILENT = ['SCRIPT', 'INFO', 'time'];

/** A readable log of a run, with one line per event. */
export class Trace {
  lines: string[] = [];
  scheduler: Scheduler;
  scripts: Map<string, string>;
  /** Machine names, keyed by their clients' instance IDs. */
  #names = new Map<string, string>();

  /** @param scripts script names, keyed by Lua source */
  constructor(scheduler: Scheduler, scripts: Map<string, string>) {
    this.scheduler = scheduler;
    this.scripts = scripts;
  }

  add(line: string) {
    const readable = line.replace(INSTANCE, (instance) => this.#names.get(instance) ?? instance);
    this.lines.push(`${this.scheduler.now.toFixed(2).padStart(10)} ms  ${readable}`);
  }

  /** Logs a command and the server's reply. */
  answered({ machine, server }: Line, name: string, args: readonly Arg[], answer: unknown) {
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
