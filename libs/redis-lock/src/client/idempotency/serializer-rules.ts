import { isDeepStrictEqual } from 'node:util';
import { loadedExports } from '../../shared/loaded-exports.js';

/** A class, by what class-transformer reads of it. */
export interface Class {
  readonly name: string;
  readonly prototype: object;
}

interface Rule {
  readonly transformFn?: unknown;
  readonly typeFunction?: () => Class | undefined;
  readonly options?: {
    readonly groups?: unknown;
    readonly since?: unknown;
    readonly until?: unknown;
    readonly discriminator?: { readonly subTypes?: readonly { readonly value?: Class }[] };
  };
}

const KINDS = ['exclude', 'expose', 'transform', 'type'] as const;

/** The private registry of class-transformer's decorators. A rule for the whole class has no field. */
type Registry = Record<`_${(typeof KINDS)[number]}Metadatas`, Map<Class, Map<string | undefined, Rule | Rule[]>>>;

/** What class-transformer, and so Nest's serializer, hides or changes in the instances of classes. */
export class SerializerRules {
  private static found: SerializerRules | undefined;

  private constructor(
    private readonly registries: readonly Registry[],
    private readonly serializers: readonly ((value: object) => unknown)[],
  ) {}

  /** What {@link find} has found last. Only reads the module cache if it has found nothing yet. */
  static get known(): SerializerRules | undefined {
    return SerializerRules.found ?? SerializerRules.find();
  }

  /** Undefined if the app hasn't loaded the package, or a bundle hides it. */
  static find(): SerializerRules | undefined {
    const loaded = loadedExports(/class-transformer[\\/]cjs[\\/](?:storage|index)\.js$/u);
    const exported = (name: string): unknown[] => loaded.flatMap((each) => each[name] ?? []);
    const registries = exported('defaultMetadataStorage') as Registry[];
    const isKnown = registries.every((registry) => KINDS.every((kind) => `_${kind}Metadatas` in registry));
    if (registries.length === 0 || !isKnown) return undefined;
    return (SerializerRules.found = new SerializerRules(registries, exported('classToPlain') as (() => unknown)[]));
  }

  /** The classes that have rules of their own. */
  classes(): Class[] {
    const maps = this.registries.flatMap((registry) => KINDS.map((kind) => registry[`_${kind}Metadatas`]));
    return [...new Set(maps.flatMap((map) => [...map.keys()]))];
  }

  /** The other classes that a discriminator of `@Type` names. It finds a value's entry by that value's `constructor`. */
  subtypes(): Class[] {
    const ruled = new Set(this.classes());
    const fields = this.registries.flatMap((registry) => [...registry._typeMetadatas.values()]);
    const rules = fields.flatMap((each) => [...each.values()]).flat();
    const named = rules.flatMap(({ options }) => options?.discriminator?.subTypes ?? []);
    return [...new Set(named.flatMap(({ value }) => (value && !ruled.has(value) ? value : [])))];
  }

  /** The rules of a class, including inherited ones, by names such as `exclude password`. */
  of(type: Class): Map<string, Rule[]> {
    const base = Reflect.getPrototypeOf(type) as Class | null;
    const rules = base?.prototype ? this.of(base) : new Map<string, Rule[]>();
    for (const registry of this.registries) {
      for (const kind of KINDS) {
        for (const [field = '', own] of registry[`_${kind}Metadatas`].get(type) ?? [])
          rules.set(`${kind} ${field}`, [rules.get(`${kind} ${field}`) ?? [], own].flat());
      }
    }
    return rules;
  }

  /** The names of the classes that the `@Type` rules of a class lead to. They tell the products of a mixin apart. */
  targetsOf(type: Class): string[] {
    return [...this.of(type).values()].flat().flatMap((rule) => targetOf(rule)?.name ?? []);
  }

  /** Whether two classes have the same base, code and rules, as those that `OmitType` derives from one class can. */
  areAlike(one: Class, other: Class): boolean {
    const describe = (type: Class): unknown[] => [
      Reflect.getPrototypeOf(type),
      Function.prototype.toString.call(type),
      [...this.of(type)].map(([name, all]) => [
        name,
        all.map((rule) => [rule.options, rule.transformFn, targetOf(rule)]),
      ]),
    ];
    return isDeepStrictEqual(describe(one), describe(other));
  }

  /** Whether the result of an instance's `toJSON` is what the serializer would make of it, under any options. */
  areAppliedIn(json: object, instance: object, type: Class): boolean {
    const rules = [...this.of(type).values()].flat();
    if (rules.some(({ options }) => (options?.groups ?? options?.since ?? options?.until) !== undefined)) return false;
    try {
      const text = JSON.stringify({ ...json });
      return this.serializers.every((serialize) => JSON.stringify(serialize(instance)) === text);
    } catch {
      return false;
    }
  }
}

function targetOf({ typeFunction }: Rule): Class | undefined {
  try {
    return typeFunction?.();
  } catch {
    // It needs the value, and stands for whichever class it then picks.
    return typeFunction;
  }
}
