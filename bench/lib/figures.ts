import { currentOf, own, ownFair } from '../competitors/own.ts';
import type { Row } from './rounds.ts';

/** By work. */
export type Results = Map<string, Row[]>;

export interface Held {
  /** What has to hold. */
  figure: string;
  /** Undefined: not measured, or not available. */
  held: boolean | undefined;
  seen: string;
}

const CONTENDED = ['burst-200', 'burst-1000', 'sustained-200', 'sustained-1000'];

/** The targets: counts of commands, and ratios to the baseline. Ratios to other libraries depend on the machine. */
export function figuresOf(results: Results): Held[] {
  const get: (work: string, name: string, competitor?: string) => number = (work, name, competitor = own.name) =>
    results.get(work)?.find((row) => row.competitor === competitor)?.figures[name] ?? NaN;
  const commands: (work: string, limit: number, competitor?: string) => Held = (work, limit, competitor) =>
    figure(`${work}: ≤ ${limit} commands per lock`, get(work, 'requestsPerOp', competitor), (seen) => seen <= limit);
  const speed: (work: string, baseline: string) => Held = (work, baseline) => {
    const ratio = (name: string) => get(work, name, currentOf(baseline)) / get(work, name, baseline);
    const faster = work === 'wake' ? 1 / ratio('p50') : ratio('opsPerSecond');
    return figure(`${work}: ≥ 0.95 × as fast as the ${baseline}`, faster, (seen) => seen >= 0.95);
  };
  return [
    commands('single', 2.05),
    ...CONTENDED.map((work) => commands(work, 0.15)),
    ...['fair-10', 'fair-100', 'fair-1000'].map((work) => commands(work, 3.05, ownFair.name)),
    ...['own-keys-semaphore', 'semaphores-in-use', 'semaphore-in-use', 'semaphore'].map((work) =>
      commands(work, 2.1, `${own.name}, semaphore`),
    ),
    ...['single', 'own-keys'].map((work) =>
      figure(`${work}: no PUBLISH`, get(work, 'publishes'), (seen) => seen === 0),
    ),
    ...[...results].flatMap(([work, rows]) =>
      rows
        .filter(({ competitor }) => competitor.startsWith('baseline'))
        .map(({ competitor }) => speed(work, competitor)),
    ),
  ];
}

/** @param seen NaN if it wasn't measured */
function figure(text: string, seen: number, holds: (seen: number) => boolean): Held {
  if (Number.isNaN(seen)) return { figure: text, held: undefined, seen: '' };
  return { figure: text, held: holds(seen), seen: number(seen) };
}

function number(value: number) {
  const digits = Math.abs(value) >= 100 || Number.isInteger(value) ? 0 : Math.abs(value) < 0.1 ? 3 : 2;
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
}
