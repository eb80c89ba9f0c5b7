/**
 * Counts the servers that hold a lock, including those that grant it after the store has replied. The reply itself
 * never changes: it carries {@link read}, which returns the current count.
 */
export class ServerCount {
  constructor(private count: number) {}

  readonly read = (): number => this.count;

  add(): void {
    this.count++;
  }
}
