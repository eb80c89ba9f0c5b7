let last = 0;

/** A number that orders the locks and transactions of this process. Unlike a clock, it never gives two events a tie. */
export function nextStep(): number {
  return ++last;
}
