const DELETIONS_PER_MAP = 128;

class Slot<V> {
  constructor(public value: V | undefined) {}
}

/**
 * A map for values that come and go with every lock. Unlike a `Map`, it doesn't keep deleted values alive;
 * {@link LinkedList} explains why that matters.
 */
export class LeanMap<V extends object> {
  private slots = new Map<string, Slot<V>>();
  private deletions = 0;

  get(name: string): V | undefined {
    return this.slots.get(name)?.value;
  }

  set(name: string, value: V): void {
    this.slots.set(name, new Slot(value));
  }

  delete(name: string): void {
    const slot = this.slots.get(name);
    if (!slot) return;
    slot.value = undefined;
    this.slots.delete(name);
    // Only a new map ends the chain of old tables, which have the names and slots.
    if (++this.deletions < DELETIONS_PER_MAP + 4 * this.slots.size) return;
    this.slots = new Map(this.slots);
    this.deletions = 0;
  }

  *values(): Generator<V> {
    for (const { value } of this.slots.values()) if (value) yield value;
  }
}
