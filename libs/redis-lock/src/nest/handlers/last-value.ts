import type { Observer } from 'rxjs';

/**
 * Finds the last value of an Observable that completes in the same turn, as one made from a promise or a plain value
 * does, and gives it to `onLast`. All other values are passed on in that turn.
 */
export class LastValueObserver implements Observer<unknown> {
  private buffered: { readonly value: unknown } | undefined;

  constructor(
    private readonly target: Observer<unknown>,
    private readonly onLast: (value: unknown) => void,
  ) {}

  next(value: unknown): void {
    this.flush();
    const current = (this.buffered = { value });
    void Promise.resolve().then(() => this.buffered === current && this.flush());
  }

  error(error: unknown): void {
    this.flush();
    this.target.error(error);
  }

  complete(): void {
    const { buffered } = this;
    this.buffered = undefined;
    if (buffered) this.onLast(buffered.value);
    this.target.complete();
  }

  private flush(): void {
    const { buffered } = this;
    this.buffered = undefined;
    if (buffered) this.target.next(buffered.value);
  }
}
