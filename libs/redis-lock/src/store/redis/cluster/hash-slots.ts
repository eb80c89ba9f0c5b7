import hashSlot from 'cluster-key-slot';

const tags: string[] = [];
let tried = 0;

/** A command needs the slot of its lock several times in a row. */
const last = { key: '', slot: 0 };

/** The hash slot of a key. `greedyTags`: the server ends a hash tag at the last `}`. Our names have one `{` at most. */
export function slotOf(key: string, greedyTags = false): number {
  const start = greedyTags ? key.indexOf('{') : -1;
  if (start >= 0) return hashSlot(key.slice(start + 1, key.lastIndexOf('}')));
  if (key !== last.key) last.slot = hashSlot(key);
  last.key = key;
  return last.slot;
}

/** A hash tag for a slot of a Cluster: the smallest number, in base 36, that hashes to the slot. */
export function tagOf(slot: number): string {
  for (;;) {
    const known = tags[slot];
    if (known !== undefined) return known;
    const tag = (tried++).toString(36);
    tags[slotOf(tag)] ??= tag;
  }
}

/** The masters of a Cluster, each with one of its slots. */
export function oneSlotPerMaster(slots: readonly (readonly string[] | undefined)[]): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  slots.forEach((addresses, slot) => {
    const [master] = addresses ?? [];
    if (master !== undefined) found.set(master, slot);
  });
  return found;
}
