let last = 0;

/**
 * Returns the next *step*: a number that orders the events of this process, such as entering a scope. Unlike a real
 * clock, it never gives two events the same value.
 */
export function nextStep(): number {
  return ++last;
}
