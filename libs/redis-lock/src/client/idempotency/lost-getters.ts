import { types } from 'node:util';
import { isPlain, isThenable } from '../../shared/type-guards.js';

/** How many descriptions are remembered per class. */
const MAX_COMBINATIONS = 256;

/** Finds the getters of one class that its `toJSON` leaves out, such as the `id` of a Mongoose document. */
export class LostGetters<Lost extends { readonly members?: readonly string[] }> {
  private readonly names: readonly string[];
  /** The getters that have returned a promise. Reading them again could send a query for every row. */
  private readonly lazy = new Set<string>();
  /** What {@link addTo} has returned, so that instances which lose the same share one description. */
  private readonly known = new Map<Lost | undefined, Map<string, Lost>>();

  constructor(prototypes: readonly object[]) {
    const all = prototypes.flatMap((each) => Object.entries(Object.getOwnPropertyDescriptors(each)));
    this.names = [...new Set(all.filter(([, descriptor]) => descriptor.get !== undefined).map(([name]) => name))];
  }

  /** Adds the getters that an instance has lost in its JSON to what else it has lost. */
  addTo(lost: Lost | undefined, instance: object, json: object): Lost | undefined {
    const names = this.names.filter((name) => !(name in json) && this.mayHaveValue(instance, name));
    if (names.length === 0) return lost;
    const byNames = this.known.get(lost) ?? new Map<string, Lost>();
    const id = names.join();
    const described =
      byNames.get(id) ?? ({ ...lost, members: [...(lost?.members ?? []), ...names] } as unknown as Lost);
    // The combinations of a class with many optional getters have no end.
    if (byNames.size >= MAX_COMBINATIONS) byNames.clear();
    this.known.set(lost, byNames.set(id, described));
    return described;
  }

  /**
   * A document of Mongoose or Sequelize has a getter for each field, and a repeat rightly lacks one that is unset. No other
   * getter is read, because it could load a relation or change the result.
   */
  private mayHaveValue(instance: { get?: unknown; set?: unknown }, name: string): boolean {
    // An ORM shadows a getter with a property of the instance, which may load a relation.
    if (Object.hasOwn(instance, name)) return false;
    if (typeof instance.get !== 'function' || typeof instance.set !== 'function' || this.lazy.has(name)) return true;
    try {
      const value: unknown = Reflect.get(instance, name);
      if (isThenable(value)) this.lazy.add(name);
      if (types.isPromise(value)) value.catch(() => undefined);
      return value !== undefined && !isEmpty(value);
    } catch {
      return true;
    }
  }
}

/** An unset group of fields in a document is an object without any. */
function isEmpty(value: unknown): boolean {
  const json = (value as { toJSON?(): unknown } | null)?.toJSON?.() ?? value;
  return isPlain(json) && Object.keys(json).length === 0;
}
