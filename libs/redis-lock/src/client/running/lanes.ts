/** Runs a limited number of jobs at a time, by dealing them out to queues in turn. */
export class Lanes {
  private readonly tails: Promise<unknown>[];

  constructor(count: number) {
    this.tails = Array.from({ length: count }, () => Promise.resolve());
  }

  run<T>(job: () => Promise<T>): Promise<T> {
    const result = Promise.resolve(this.tails.shift()).then(job);
    this.tails.push(result.catch(() => undefined));
    return result;
  }
}
