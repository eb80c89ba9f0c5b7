import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { Finding } from '../../../libs/redis-lock/src/cli/doctor/run-checks.js';

/** The path of the built program. */
export const PROGRAM = fileURLToPath(new URL('../../../dist/esm/cli/index.js', import.meta.url));

/** The program's environment, without the variables that configure Redis or colours. */
export function bareEnv(extra: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  const { REDIS_URL: _, REDIS_PASSWORD: _password, NO_COLOR: _color, ...env } = process.env;
  return { ...env, NODE_OPTIONS: '', ...extra };
}

export interface CliResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the program to its end. */
export async function cli(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<CliResult> {
  const child = spawn(process.execPath, [PROGRAM, ...args], { env: bareEnv(env), stdio: ['ignore', 'pipe', 'pipe'] });
  const closed = once(child, 'close');
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  const [code] = (await closed) as [number | null];
  return { code, stdout, stderr };
}

/** Runs the program with `--json`, and parses its output. */
export async function cliJson<T>(
  args: readonly string[],
  env?: NodeJS.ProcessEnv,
): Promise<CliResult & { readonly json: T }> {
  const result = await cli([...args, '--json'], env);
  if (result.stdout === '') throw new Error(`Nothing was written: ${result.stderr}`);
  return { ...result, json: JSON.parse(result.stdout) as T };
}

/** Drops the doctor's round-trip warning, which any server can trigger on a busy machine. */
export function withoutLatencyWarnings(findings: readonly string[]): readonly string[] {
  return findings.filter((line) => !line.startsWith('WARN round trip'));
}

/** Runs the doctor. `findings` has a line `<STATUS> <check>: <found>` for everything that didn't pass. */
export async function runDoctor(args: readonly string[], env?: NodeJS.ProcessEnv) {
  const { code, json } = await cliJson<{ ok: boolean; findings: Finding[] }>(['doctor', ...args], env);
  const all = json.findings.map(({ status, check, found }) => `${status} ${check}: ${found}`);
  const checks = new Set(json.findings.map(({ check }) => check)).size;
  return { code, ok: json.ok, checks, all, findings: all.filter((line) => !line.startsWith('PASS')) };
}

/** Runs the program, reads some lines of what it writes, and closes the pipe as `head` does. */
export async function cliToHead(args: readonly string[], lines: number): Promise<CliResult> {
  const child = spawn(process.execPath, [PROGRAM, ...args], { env: bareEnv(), stdio: ['ignore', 'pipe', 'pipe'] });
  const closed = once(child, 'close');
  const errors = text(child.stderr);
  let stdout = '';
  for await (const chunk of child.stdout) {
    stdout += String(chunk);
    if (stdout.split('\n').length > lines) break;
  }
  const [code] = (await closed) as [number | null];
  return { code, stdout: stdout.split('\n').slice(0, lines).join('\n'), stderr: await errors };
}
