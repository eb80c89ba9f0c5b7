import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Figure } from '../../../testkit/campaign/figures.ts';
import { COMPILE_CACHE } from '../../../testkit/compile-cache.ts';
import { IS_FULL_RUN } from '../../../testkit/full-run.mjs';

const SCRIPT = fileURLToPath(new URL('../../../scripts/simulate/index.ts', import.meta.url));

export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
  /** By their names; empty without `--json`. */
  readonly figures: Readonly<Record<string, Figure>>;
}

/** Runs the program as `npm run simulate` does. */
export async function simulate(...args: string[]): Promise<Outcome> {
  const options = { env: { ...process.env, NODE_OPTIONS: '', ...(!args.includes('--library') && COMPILE_CACHE) } };
  return new Promise((resolve) => {
    execFile(process.execPath, ['--max-semi-space-size=64', SCRIPT, ...args], options, (error, out, err) => {
      const { figures = [] } = args.includes('--json') && out ? (JSON.parse(out) as { figures: Figure[] }) : {};
      const byName = Object.fromEntries(figures.map((figure) => [figure.name, figure]));
      resolve({ code: error ? Number(error.code) : 0, out, err, figures: byName });
    });
  });
}

/** Plays a number of seeds, so that a slow machine plays the same ones as a fast one. */
export async function simulateSeeds(first: number, count: number, ...args: string[]): Promise<Outcome> {
  return simulate('--seed', String(first >>> 0), '--seeds', String(count), '--minutes', '60', ...args);
}

/** How many of a campaign's fixed seeds or ticks this run plays. */
export function shareOf(all: number): number {
  return IS_FULL_RUN ? all : all / 4;
}

/** Cases for a full run only, such as results that few seeds have. */
export function inFullRun<T>(cases: readonly T[]): readonly T[] {
  return IS_FULL_RUN ? cases : [];
}
