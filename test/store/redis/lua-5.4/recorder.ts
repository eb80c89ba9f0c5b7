import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import { Redis } from 'ioredis';
import { findLua54 } from '../../../../testkit/servers/find-binary.mjs';

const RECORD = readFileSync(join(import.meta.dirname, 'record.lua'), 'utf8');

type Call = (this: Redis, command: string, ...args: unknown[]) => Promise<unknown>;

/** Records each script that a client runs in Redis, with its commands and their replies, to run it again in Lua 5.4. */
export class Recorder {
  private readonly scripts = new Map<string, { lua: string; records: string[] }>();

  /** Records until Jest's mocks are restored. */
  start(): void {
    const clients = Redis.prototype as unknown as { call: Call };
    const { call } = clients;
    const { scripts } = this;
    jest.spyOn(clients, 'call').mockImplementation(async function (this: Redis, command, ...args) {
      if (command === 'SCRIPT') add(String(args[1]));
      if (command !== 'eval' && command !== 'evalsha') return call.call(this, command, ...args);
      const script = scripts.get(command === 'eval' ? add(String(args[0])) : String(args[0]));
      if (!script) throw new Error('NOSCRIPT No matching script');
      const recording = `local function script(redis) ${script.lua}\nend\n${RECORD}`;
      const [record, answer = null] = (await call.call(this, 'eval', recording, ...args.slice(1))) as [string, unknown];
      script.records.push(record);
      if (answer instanceof Error) throw answer;
      return answer;
    });

    function add(lua: string): string {
      const sha = digestOf(lua);
      if (!scripts.has(sha)) scripts.set(sha, { lua, records: [] });
      return sha;
    }
  }

  /** How Lua 5.4 differs from Redis in the recorded runs of a script, or '' if it doesn't. */
  differenceOf(sha: string): string {
    const { lua = sha, records = [] } = this.scripts.get(sha) ?? {};
    if (records.length === 0) return `This script never ran: ${lua.slice(-200)}`;
    const input = `return [====[${lua}]====], {${records.join(',')}}`;
    const { status, stderr } = spawnSync(findLua54() ?? '', [join(import.meta.dirname, 'replay.lua')], { input });
    return status === 0 ? '' : `Exit code ${status}: ${String(stderr)}`;
  }
}

/** The name under which Redis knows a script. */
export function digestOf(lua: string): string {
  return createHash('sha1').update(lua).digest('hex');
}
