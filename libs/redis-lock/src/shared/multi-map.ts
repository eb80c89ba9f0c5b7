const NONE: ReadonlySet<never> = new Set();

/** Values grouped by a key. A group exists for as long as it has values. */
export class MultiMap<Key, Value> {
  private readonly groups = new Map<Key, Set<Value>>();

  /** How many groups there are. */
  get size(): number {
    return this.groups.size;
  }

  of(key: Key): ReadonlySet<Value> {
    return this.groups.get(key) ?? NONE;
  }

  keys(): Iterable<Key> {
    return this.groups.keys();
  }

  add(key: Key, value: Value): void {
    this.groups.getOrInsertComputed(key, () => new Set()).add(value);
  }

  delete(key: Key, value: Value): void {
    const group = this.groups.get(key);
    if (group?.delete(value) && group.size === 0) this.groups.delete(key);
  }
}
