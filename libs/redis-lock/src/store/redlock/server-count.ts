/**
 * How many nodes have a lock. Nodes that follow after the reply are counted here, in the store. The reply stays as it
 * was, and has {@link read} to ask.
 */
export class ServerCount {
  constructor(private count: number) {}

  readonly read = (): number => this.count;

  add(): void {
    this.count++;
  }
}
