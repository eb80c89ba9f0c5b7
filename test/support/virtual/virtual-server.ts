import { refuse, refuseAny } from '../../../testkit/simulation/redis/refusals.ts';
import { RedisServer, type Arg, type Subscriber } from '../../../testkit/simulation/redis/server.ts';
import { CommandLog, type Command } from '../inspecting/command-log.js';
import type { PlainRedis } from '../fixtures/redis-fixture.js';
import { newMachine, type VirtualClock } from './virtual-clock.js';

const NOBODY: Subscriber = { hear: () => undefined };

/** A simulated Redis that a test can look into. */
export class VirtualServer extends RedisServer {
  /** Reads and changes the data at once, in no virtual time. Its commands aren't logged. */
  readonly redis = new Proxy({} as PlainRedis, {
    get:
      (_, name) =>
      async (...args: unknown[]) =>
        this.answer(String(name), args.flat().map(String)),
  });
  private readonly logs = new Set<Command[]>();
  private readonly sources = new Map<Subscriber, string>();
  /** How often each command has run since `CONFIG RESETSTAT`, also in scripts. */
  private readonly calls = new Map<string, number>();
  private connectionsAtReset = 0;

  constructor(
    name: string,
    private readonly clock: VirtualClock,
  ) {
    super(newMachine(name));
    const { data } = this;
    for (const command of Object.getOwnPropertyNames(Object.getPrototypeOf(data)).filter(isCommand)) {
      const run = Reflect.get(data, command) as (...args: unknown[]) => unknown;
      Reflect.set(data, command, (...args: unknown[]) => {
        this.count(command);
        return run.apply(data, args);
      });
    }
  }

  /** Records every command that a client sends from now on. */
  commandLog(): CommandLog {
    const commands: Command[] = [];
    this.logs.add(commands);
    return new CommandLog(
      async () => commands,
      () => this.logs.delete(commands),
    );
  }

  override run(name: string, args: readonly Arg[], now: number, connection: Subscriber): unknown {
    const source = this.sources.get(connection) ?? `connection ${this.sources.size + 1}`;
    this.sources.set(connection, source);
    if (!(name.toUpperCase() in this.data)) this.count(name);
    for (const log of this.logs)
      log.push({ at: this.machine.wallAt(now), source, command: [name, ...args.map((arg) => String(arg ?? ''))] });
    return name === 'SCAN' ? this.scan(args, now) : super.run(name, args, now, connection);
  }

  /** Finds all keys in one page, as Redis does if there are few. */
  private scan([cursor, , pattern]: readonly Arg[], now: number): [cursor: string, keys: string[]] {
    if (cursor !== '0') refuse('SCAN', cursor);
    this.tick(now);
    return ['0', matching(this.data.keys(), String(pattern))];
  }

  private count(command: string): void {
    const name = command.toLowerCase();
    this.calls.set(name, (this.calls.get(name) ?? 0) + 1);
  }

  /** Adds the commands that only tests send. */
  private answer(name: string, args: string[]): unknown {
    const [first = '', second = '*'] = args;
    const run = (command: string): unknown => super.run(command, args, this.clock.now, NOBODY);
    this.tick(this.clock.now);
    if (name === 'keys') {
      refuseAny('KEYS', args.slice(1));
      return matching(this.data.keys(), first);
    }
    if (name === 'pubsub' && first === 'CHANNELS') return matching([...this.channels.keys()], second);
    if (name === 'hgetall') {
      return Object.fromEntries((run('hkeys') as string[]).map((field) => [field, this.data.HGET(first, field)]));
    }
    if (name === 'info' && first === 'stats') {
      return `total_connections_received:${this.sources.size - this.connectionsAtReset}`;
    }
    if (name === 'info' && first === 'commandstats') {
      return [...this.calls].map(([command, calls]) => `cmdstat_${command}:calls=${calls}`).join('\r\n');
    }
    if (name !== 'config' || first !== 'RESETSTAT') return run(name);
    this.calls.clear();
    this.connectionsAtReset = this.sources.size;
    return 'OK';
  }
}

function isCommand(name: string): boolean {
  return /^[A-Z]+$/.test(name);
}

/** Of Redis's wildcards, this knows only the star. */
function matching(names: string[], pattern: string): string[] {
  if (/[?[\\]/.test(pattern)) refuse('the pattern', pattern);
  const expression = new RegExp(`^${pattern.replace(/[^\w*]/g, '\\$&').replaceAll('*', '.*')}$`, 's');
  return names.filter((name) => expression.test(name));
}
