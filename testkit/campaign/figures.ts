/** One finding of a campaign. */
export interface Figure {
  name: string;
  value: string | number;
  good: boolean;
  /** What went wrong, for debugging. */
  details: readonly string[];
}

export function isGood(figures: readonly Figure[]) {
  return figures.every(({ good }) => good);
}

/** Formats the figures, one per line, preceded by the details of any failures. */
export function textOf(figures: readonly Figure[]) {
  const width = Math.max(...figures.map(({ name }) => name.length));
  const wrong = figures.flatMap(({ name, details }) => details.slice(0, 10).map((detail) => `${name}: ${detail}`));
  const lines = figures.map(({ name, value, good }) => `${good ? ' ' : '✗'} ${name.padEnd(width)}  ${value}`);
  return [...wrong, ...lines].join('\n');
}

/**
 * Creates a figure whose count must be zero.
 *
 * @param details one entry per occurrence
 */
export function zero(name: string, details: readonly string[]): Figure {
  return { name, value: details.length, good: details.length === 0, details };
}

/**
 * @param faults how many were injected, by their kind
 * @param least the minimum number of faults for a meaningful run
 */
export function faultsInjected(faults: Record<string, number>, least: number): Figure {
  const injected = Object.values(faults).reduce((sum, count) => sum + count, 0);
  const kinds = Object.entries(faults).map(([kind, count]) => `${count} × ${kind}`);
  return { name: 'faults injected', value: `${injected} (${kinds.join(', ')})`, good: injected >= least, details: [] };
}
