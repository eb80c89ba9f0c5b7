import { LinkedList } from '../../shared/linked-list.js';

/** Runs a limited number of operations at once. The others wait, in order of arrival. */
export class ConcurrencyLimit {
  private readonly waiting = new LinkedList<() => void>();

  constructor(private free: number) {}

  async run<T>(operation: () => Promise<T>): Promise<T> {
    if (this.free > 0) this.free--;
    else await this.untilTurn();
    try {
      return await operation();
    } finally {
      if (this.waiting.first) this.waiting.first();
      else this.free++;
    }
  }

  private untilTurn(): Promise<void> {
    return new Promise((resolve) => {
      const link = this.waiting.add(() => {
        link.remove();
        resolve();
      });
    });
  }
}
