/** An entry knows its place, so that it can be moved or removed in logarithmic time. */
export interface HeapEntry {
  /** What the heap is ordered by. Only the heap changes it. */
  priority: number;
  /** Orders entries of the same priority. Only the heap changes it. */
  sequence: number;
  /** Its index in the heap, or -1 if it isn't in it. */
  position: number;
}

/** The fields of an entry that is in no heap yet. */
export const NOT_IN_HEAP: Readonly<HeapEntry> = { priority: Infinity, sequence: 0, position: -1 };

/** A binary heap whose first entry has the smallest priority. Among equals, the one that was set first comes first. */
export class MinHeap<T extends HeapEntry> {
  private readonly entries: T[] = [];
  private sequence = 0;

  get first(): T | undefined {
    return this.entries[0];
  }

  /** Adds an entry, or moves it. */
  set(entry: T, priority: number): void {
    entry.priority = priority;
    entry.sequence = this.sequence++;
    this.sift(entry, entry.position < 0 ? this.entries.push(entry) - 1 : entry.position);
  }

  delete(entry: T): void {
    const { position } = entry;
    if (position < 0) return;
    entry.position = -1;
    const last = this.entries.pop() as T;
    if (last !== entry) this.sift(last, position);
  }

  /** Puts an entry where it belongs, starting from a position that is free. */
  private sift(entry: T, from: number): void {
    const { entries } = this;
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (isBefore(entries[parent] as T, entry)) break;
      this.put(entries[parent] as T, at);
      at = parent;
    }
    for (let child = 2 * at + 1; child < entries.length; child = 2 * at + 1) {
      if (child + 1 < entries.length && isBefore(entries[child + 1] as T, entries[child] as T)) child++;
      if (isBefore(entry, entries[child] as T)) break;
      this.put(entries[child] as T, at);
      at = child;
    }
    this.put(entry, at);
  }

  private put(entry: T, position: number): void {
    this.entries[position] = entry;
    entry.position = position;
  }
}

function isBefore(one: HeapEntry, other: HeapEntry): boolean {
  return one.priority === other.priority ? one.sequence < other.sequence : one.priority < other.priority;
}
