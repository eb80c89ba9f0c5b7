interface Counts {
  passed: number;
  failed: number;
  skipped?: number;
}

export function lineOf({ passed, failed, skipped = 0 }: Counts) {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}
