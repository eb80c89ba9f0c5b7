import { newPage, Slot, SLOTS, type Page } from './slots.js';

/**
 * Hands out the slots of one size. The pages that a peak has left are kept for reuse: dropping one would free it only
 * once the watchdog thread collects its garbage, which an idle thread may never do.
 */
export class SlotPool {
  private readonly pages: Page[] = [];
  /** The positions of the free slots, counted across all pages. */
  private readonly free: number[] = [];
  /** Slots that were released during a renewal, and can't be reused yet. */
  private leaving: Slot[] = [];

  /** @param textBytes how long the description of a lease may be. */
  constructor(
    readonly textBytes: number,
    private readonly onPage: (page: Page) => void,
  ) {}

  take(): Slot {
    if (this.free.length === 0) this.reclaim();
    if (this.free.length === 0) this.grow();
    const position = this.free.pop() as number;
    return new Slot(this.pages[Math.floor(position / SLOTS)] as Page, position % SLOTS);
  }

  release(slot: Slot): void {
    if (slot.release()) this.reuse(slot);
    else this.leaving.push(slot);
  }

  private reuse({ page, index }: Slot): void {
    this.free.push(page.number * SLOTS + index);
  }

  /** Reads each state only once, because the watchdog thread may change it at any moment. */
  private reclaim(): void {
    const { leaving } = this;
    this.leaving = [];
    for (const slot of leaving) {
      if (slot.isFree) this.reuse(slot);
      else this.leaving.push(slot);
    }
  }

  private grow(): void {
    const page = newPage(this.textBytes, this.pages.length);
    this.pages.push(page);
    for (let index = 0; index < SLOTS; index++) this.reuse(new Slot(page, index));
    this.onPage(page);
  }
}
