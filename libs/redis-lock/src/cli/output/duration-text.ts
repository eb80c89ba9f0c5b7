const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const;

/** Formats a duration with its two largest units, such as `2m 5s`, or in ms if it's below a second. */
export function durationText(ms: number): string {
  const whole = Math.max(0, Math.round(ms));
  const first = UNITS.findIndex(([, size]) => whole >= size);
  if (first < 0) return `${whole}ms`;
  let rest = whole;
  const parts = UNITS.slice(first, first + 2).map(([unit, size]) => {
    const count = Math.floor(rest / size);
    rest %= size;
    return count > 0 ? `${count}${unit}` : '';
  });
  return parts.filter(Boolean).join(' ');
}
