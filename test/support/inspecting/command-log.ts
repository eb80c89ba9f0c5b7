import type { Redis } from 'ioredis';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { acquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/acquire.js';
import { batchScript } from '../../../libs/redis-lock/src/store/redis/scripts/batch.js';
import { claimScript } from '../../../libs/redis-lock/src/store/redis/scripts/claim.js';
import { finishScript } from '../../../libs/redis-lock/src/store/redis/scripts/finish.js';
import { inspectScript } from '../../../libs/redis-lock/src/store/redis/scripts/inspect.js';
import { storeResultScript } from '../../../libs/redis-lock/src/store/redis/scripts/store-result.js';
import { readResultScript } from '../../../libs/redis-lock/src/store/redis/scripts/read-result.js';
import { releaseScript } from '../../../libs/redis-lock/src/store/redis/scripts/release.js';
import { renewScript } from '../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { shareAcquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/acquire.js';
import { shareReleaseScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/release.js';
import { shareRenewScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/renew.js';
import { acquireScript as redlockAcquireScript } from '../../../libs/redis-lock/src/store/redlock/scripts/acquire.js';
import { batchScript as redlockBatchScript } from '../../../libs/redis-lock/src/store/redlock/scripts/batch.js';
import { releaseScript as redlockReleaseScript } from '../../../libs/redis-lock/src/store/redlock/scripts/release.js';
import { renewScript as redlockRenewScript } from '../../../libs/redis-lock/src/store/redlock/scripts/renew.js';
import { tokenScript } from '../../../libs/redis-lock/src/store/redlock/scripts/token.js';
import { undoScript } from '../../../libs/redis-lock/src/store/redlock/scripts/undo.js';
import { needsPrivateServer, redisOptions } from '../servers/redis.js';
import { waitFor } from '../time/wait-for.js';

export type ScriptName =
  'acquire' | 'claim' | 'finish' | 'inspect' | 'keepAnswer' | 'readAnswer' | 'release' | 'renew' | 'token' | 'undo';

/** A command that a client sent to Redis. */
export interface Command {
  /** By the clock of the server, in ms. */
  readonly at: number;
  /** The address of the client. */
  readonly source: string | undefined;
  /** The whole command, in a form that can be sent again. */
  readonly command: readonly string[];
}

/** The call of a script. */
export interface ScriptCall extends Command {
  readonly script: ScriptName;
  readonly args: readonly string[];
}

const names = new Map<string, ScriptName>([
  [acquireScript.sha, 'acquire'],
  [claimScript.sha, 'claim'],
  [finishScript.sha, 'finish'],
  [inspectScript.sha, 'inspect'],
  [releaseScript.sha, 'release'],
  [renewScript.sha, 'renew'],
  [storeResultScript.sha, 'keepAnswer'],
  [readResultScript.sha, 'readAnswer'],
  [shareAcquireScript.sha, 'acquire'],
  [shareReleaseScript.sha, 'release'],
  [shareRenewScript.sha, 'renew'],
  [redlockAcquireScript.sha, 'acquire'],
  [redlockReleaseScript.sha, 'release'],
  [redlockRenewScript.sha, 'renew'],
  [tokenScript.sha, 'token'],
  [undoScript.sha, 'undo'],
]);

/** `+1339518083.107412 [0 127.0.0.1:60866] "evalsha" "…"`. A command from inside a script has the address `lua`. */
const MONITORED = /^\+(?<time>[\d.]+) \[(?<db>\d+) (?<source>\S+)\] (?<command>".*")$/;

/** A server's commands in order. */
export class CommandLog {
  /** @param all returns every command so far */
  constructor(
    readonly all: () => Promise<readonly Command[]>,
    readonly stop: () => void,
  ) {}

  /** Records with MONITOR. It uses a raw socket, because ioredis's monitor breaks while other clients are busy. */
  static async start(redis: Redis): Promise<CommandLog> {
    const { host, port = 0, username, password } = redis.options;
    // MONITOR would slow someone's own server down, and show us their data.
    const shared = process.env.TEST_REDIS_URL ? redisOptions() : undefined;
    if (shared && shared.host === host && shared.port === port) needsPrivateServer();
    const socket = connect(port, host);
    await once(socket, 'connect');
    const commands: Command[] = [];
    createInterface({ input: socket }).on('line', (line) => {
      const { time, source, command } = MONITORED.exec(line)?.groups ?? {};
      if (command && source !== 'lua') commands.push({ at: Number(time) * 1000, source, command: quoted(command) });
    });
    let echoes = 0;
    const all = async (): Promise<readonly Command[]> => {
      await waitFor(async () => {
        const echo = `log-${++echoes}`;
        await redis.echo(echo);
        return commands.findLast(({ command }) => command[1] === echo);
      });
      return commands;
    };
    if (password) socket.write(`AUTH ${username ?? 'default'} ${password}\r\n`);
    socket.write('MONITOR\r\n');
    await all();
    return new CommandLog(all, () => socket.destroy());
  }

  /** The script calls so far, optionally only those of one script or one Redis key. */
  async calls(only?: ScriptName, redisKey?: string): Promise<ScriptCall[]> {
    const asked = redisKey === undefined ? (await this.all()).flatMap(unbatched) : await this.ofKey(redisKey);
    return asked.flatMap((each) => {
      const [name, sha = '', keys] = each.command;
      const script = name?.toLowerCase() === 'evalsha' ? names.get(sha) : undefined;
      if (!script || (only && script !== only)) return [];
      return [{ ...each, script, args: each.command.slice(3 + Number(keys)) }];
    });
  }

  /** The script calls so far whose first key is `redisKey`. */
  async ofKey(redisKey: string): Promise<Command[]> {
    return (await this.all()).flatMap(unbatched).filter(({ command }) => command[3] === redisKey);
  }

  /** How many calls each batch had. */
  async batches(): Promise<number[]> {
    return (await this.all()).map((each) => unbatched(each).length).filter((calls) => calls > 1);
  }

  async scripts(): Promise<ScriptName[]> {
    return (await this.calls()).map(({ script }) => script);
  }

  async count(script: ScriptName): Promise<number> {
    return (await this.calls(script)).length;
  }

  /** The names of all commands so far, in lower case. */
  async names(): Promise<(string | undefined)[]> {
    return (await this.all()).map(({ command }) => command[0]?.toLowerCase());
  }

  /** How often each script or other command was sent so far. The calls in a batch count singly. */
  async tally(): Promise<Record<string, number>> {
    const counts: Record<string, number> = {};
    const sent = (await this.all()).flatMap(unbatched).flatMap((each) => callsIn(redlockBatchScript, each));
    for (const { command } of sent) {
      const [name = '', sha = ''] = command;
      const label = names.get(sha) ?? name.toLowerCase();
      counts[label] = (counts[label] ?? 0) + 1;
    }
    return counts;
  }

  /** The channels that were subscribed to so far. A SUBSCRIBE that is repeated on one connection counts once. */
  async subscriptions(): Promise<string[]> {
    const sent = (await this.all()).filter(({ command }) => command[0]?.toLowerCase() === 'subscribe');
    const channels = sent.flatMap(({ source, command }) =>
      command.slice(1).map((name) => [`${source} ${name}`, name] as const),
    );
    return [...new Map(channels).values()];
  }

  /** The commands sent over the client's current connection. */
  async sentBy(redis: Redis): Promise<(readonly string[])[]> {
    const { localPort } = redis.stream;
    return (await this.all()).filter(({ source }) => source === `127.0.0.1:${localPort}`).map(({ command }) => command);
  }
}

const unbatched = (sent: Command): Command[] => callsIn(batchScript, sent);

/** The calls in a batch, as if each had been sent alone. Any other command stays as it is. */
function callsIn(batch: typeof batchScript, sent: Command): Command[] {
  const [name = '', sha, count, ...args] = sent.command;
  if (sha !== batch.sha) return [sent];
  const keys = args.splice(0, Number(count));
  const [fence = '', ...answers] = keys.splice(keys.findLastIndex((key) => !/:(answer|members)$/.test(key)));
  const calls: Command[] = [];
  while (args.length > 0) {
    const [called, callCount, argCount] = args.splice(0, 3);
    const script = batch.scripts.find((each) => each.name === called) as typeof renewScript;
    const shared = args.splice(0, Number(argCount) - 1);
    for (const first of args.splice(0, Number(callCount))) {
      const [lock = '', queue = ''] = keys.splice(0, 2);
      const named: Record<string, string> = { lock, queue, fence };
      const own = script.keys.map((key) => named[key] ?? answers.shift() ?? '');
      calls.push({ ...sent, command: [name, script.sha, String(own.length), ...own, first, ...shared] });
    }
  }
  return calls;
}

function quoted(text: string): string[] {
  return [...text.matchAll(/"((?:[^"\\]|\\.)*)"/g)].map(([, word = '']) =>
    word.replace(/\\(x[\da-f]{2}|.)/g, (_, escape: string) =>
      escape.length > 1
        ? String.fromCharCode(parseInt(escape.slice(1), 16))
        : ({ n: '\n', r: '\r', t: '\t' }[escape] ?? escape),
    ),
  );
}
