import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { COMPILE_CACHE } from '../../testkit/compile-cache.ts';

/** What a process of the benchmark is to do. */
export interface Job {
  /** Of Redis. */
  url: string;
  lib: string;
  /** The build to compare with. */
  baseline?: string;
  isShort: boolean;
  retryMs: number;
  quick: boolean;
  work: string;
  competitor: string;
  /** See RedisCounters. */
  nested: string[];
  role?: 'round' | 'worker';
}

const script = fileURLToPath(new URL('child.ts', import.meta.url));

const running = new Set<ChildProcess>();
let over = false;

/** Ends all of them, and starts no more. */
export function stopChildren() {
  over = true;
  for (const child of running) child.kill('SIGKILL');
}

export function startChild(job: Job) {
  if (over) throw new Error('The benchmark is being stopped');
  const child = fork(script, [JSON.stringify(job)], {
    // V8 shrinks the heap of a process that idles while the others warm up, and that process then stays slower.
    execArgv: ['--expose-gc', '--no-memory-reducer'],
    env: { ...process.env, ...COMPILE_CACHE },
    serialization: 'advanced', // typed arrays
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  running.add(child);
  child.once('exit', () => running.delete(child));
  return child;
}
