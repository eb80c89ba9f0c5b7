import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Janitor } from './janitor.mjs';

/** The repository's root folder, so that scripts work from any working directory. */
export const root = fileURLToPath(new URL('../', import.meta.url));

const isWindows = process.platform === 'win32';

/**
 * Runs a program in the repository's folder, or in `cwd`.
 *
 * @param {string} program
 * @param {string[]} args
 * @param {import('node:child_process').SpawnOptions & { attempts?: number, janitor?: Janitor }} [options] `janitor`:
 *   kills the program when this process exits. Omit it for programs that must not be interrupted, such as apt-get
 * @returns {Promise<string>} the program's output
 * @throws if the program fails. The error includes its output.
 */
export async function run(program, args, { attempts = 1, janitor, ...options } = {}) {
  const detached = janitor !== undefined;
  const child = spawn(program, args, {
    cwd: root,
    // Only npm.cmd needs a shell, which would split a path such as C:\Program Files\nodejs\node.exe.
    shell: isWindows && !isAbsolute(program),
    ...options,
    detached,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => (output += chunk));
  janitor?.watch(child.pid);
  const [code, signal] = await once(child, 'close');
  janitor?.watch(undefined);
  if (code === 0) return output;
  const failure = `${program} ${args.join(' ')} failed (${signal ?? `code ${code}`})\n${output}`;
  if (attempts === 1) throw new Error(failure);
  console.error(`${failure}\nTrying once more …`);
  return run(program, args, { attempts: attempts - 1, janitor, ...options });
}

/**
 * Runs npm. If npm started this script, uses that same npm.
 *
 * @param {string[]} args
 * @param {number} [attempts]
 */
export async function npm(args, attempts) {
  // `npm run … -w some-workspace` passes the workspace on in the environment, but the set-up covers the whole
  // repository.
  const { npm_config_workspace, npm_config_workspaces, ...env } = process.env;
  const janitor = isWindows ? undefined : new Janitor();
  const cli = env.npm_execpath?.endsWith('npm-cli.js') ? env.npm_execpath : undefined;
  const [program, first] = cli ? [process.execPath, [cli]] : ['npm', []];
  try {
    await run(program, [...first, ...args], { attempts, env, janitor });
  } finally {
    await janitor?.finish();
  }
}
