/** Calls that arrive at a fixed rate, whether or not earlier ones have ended. It follows the spec's clock. */
export class Traffic {
  private served = 0;
  private sent = 0;

  constructor(private readonly call: (n: number) => Promise<unknown>) {}

  /** Makes calls for `ms`. Returns how many calls succeeded meanwhile, and a promise for the errors of the new ones. */
  async offer(perSecond: number, ms: number): Promise<{ served: number; errors: Promise<unknown[]> }> {
    const calls: Promise<unknown>[] = [];
    const errors: unknown[] = [];
    const [began, servedBefore] = [performance.now(), this.served];
    for (let elapsed = 0; elapsed < ms; elapsed = performance.now() - began) {
      while (calls.length <= (elapsed * perSecond) / 1_000) {
        calls.push(
          this.call(this.sent++).then(
            () => this.served++,
            (error: unknown) => errors.push(error),
          ),
        );
      }
      await new Promise((resolve) => setTimeout(resolve, 1_000 / perSecond));
    }
    return { served: this.served - servedBefore, errors: Promise.all(calls).then(() => errors) };
  }
}
