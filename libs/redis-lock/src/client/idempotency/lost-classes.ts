import { isDeepStrictEqual, types } from 'node:util';
import { isPlain } from '../../shared/type-guards.js';
import { LostGetters } from './lost-getters.js';
import { SerializerRules, type Class } from './serializer-rules.js';

/** What JSON loses of an instance. This is stored, so its fields are part of the protocol. */
export interface LostClass {
  /** The getters and methods that no repeat has. */
  readonly members?: readonly string[];
  /** Set if the instance may have serialization rules that no repeat can apply. */
  readonly unknownRules?: true;
  /** The name of its class, if that has no rules of its own, but a discriminator names it. */
  readonly subtype?: string | undefined;
  /** The nearest class that has serialization rules. Any node can find it in class-transformer's registry. */
  readonly base?: {
    readonly name: string;
    readonly rules: readonly string[];
    readonly targets?: readonly string[];
    readonly members: readonly string[];
    readonly isInherited: boolean;
  };
}

const UNKNOWN_RULES: LostClass = { unknownRules: true };

interface Description {
  readonly lost: LostClass | undefined;
  readonly getters: LostGetters<LostClass>;
  /** What is lost of an instance that has turned itself into another object. */
  readonly lostByToJson: (json: object, instance: object) => LostClass | undefined;
}

const descriptions = new WeakMap<object, Description>();

/**
 * Returns what JSON loses of an instance, apart from its fields. Instances of one class get the same object.
 * @param json the result of the value's `toJSON`, or else the value.
 */
export function lostClassOf(value: object, json: object): LostClass | undefined {
  if (isPlain(value) || Array.isArray(json) || types.isBoxedPrimitive(json)) return undefined;
  const prototype = Reflect.getPrototypeOf(value) as object;
  const description = descriptions.getOrInsertComputed(prototype, describe);
  if (json === value) return description.lost;
  return description.getters.addTo(description.lostByToJson(json, value), value, json);
}

function describe(prototype: object): Description {
  const chain: object[] = [];
  for (let each = prototype; Reflect.getPrototypeOf(each); each = Reflect.getPrototypeOf(each) as object)
    chain.push(each);
  const members = membersOf(chain);
  // Such as an ArrayBuffer, which would pass for an empty list of bytes.
  if (Symbol.toStringTag in prototype && !members.includes('length')) members.push('length');
  const getters = new LostGetters<LostClass>(chain);
  const rules = SerializerRules.find();
  if (!rules) return { getters, lost: { members, ...UNKNOWN_RULES }, lostByToJson: () => UNKNOWN_RULES };
  const classes = new Map(rules.classes().map((type) => [type.prototype, type]));
  const at = chain.findIndex((each) => classes.has(each));
  const type = classes.get(chain[at] as object);
  const subtype = rules.subtypes().find((each) => each.prototype === prototype)?.name;
  if (!type) {
    const lost = members.length > 0 || subtype ? { members, subtype } : undefined;
    return { getters, lost, lostByToJson: (json) => lostClassOf(json, json) };
  }
  const base = {
    name: type.name,
    rules: [...rules.of(type).keys()],
    targets: rules.targetsOf(type),
    members: membersOf(chain.slice(at)),
    isInherited: at > 0,
  };
  return {
    getters,
    lost: { members: membersOf(chain.slice(0, at)), base, subtype },
    lostByToJson: (json, instance) => (rules.areAppliedIn(json, instance, type) ? undefined : UNKNOWN_RULES),
  };
}

function membersOf(prototypes: readonly object[]): string[] {
  const names = new Set(prototypes.flatMap((each) => Object.getOwnPropertyNames(each)));
  return [...names].filter((name) => name !== 'constructor' && name !== 'toJSON');
}

/**
 * Returns the function that gives the parts of one type back what they have lost. What it can't restore throws only when
 * it's read, so a caller that ignores it isn't affected.
 */
export function classRestorerOf(lost: LostClass, refuse: (what: string) => never): (json: unknown) => unknown {
  const { members = [], base, unknownRules, subtype } = lost;
  const type = base && findClass(base);
  // A rule for a whole class doesn't apply to its subclasses.
  const prototype = type && (base.isInherited ? class extends (type as ObjectConstructor) {} : type).prototype;
  const unreadable = type ? members : [...members, ...(base?.members ?? [])];
  const isUnrestored = unknownRules ?? (base && !type);
  const constructor = isUnrestored ? refusingClass(refuse) : subtype && findSubtype(subtype, type);
  return (json) => {
    const part = json as object;
    if (prototype) Object.setPrototypeOf(part, prototype);
    if (constructor) Object.defineProperty(part, 'constructor', { value: constructor, enumerable: false });
    for (const name of unreadable) {
      if (Object.hasOwn(part, name)) continue;
      const set = (value: unknown): object =>
        Object.defineProperty(part, name, { value, writable: true, enumerable: true });
      Object.defineProperty(part, name, { configurable: true, get: () => refuse(`"${name}"`), set });
    }
    return part;
  };
}

/** The class of that name which has those rules, unless several differ. A new version of the app may have added some. */
function findClass({ name, rules, targets, members }: NonNullable<LostClass['base']>): Class | undefined {
  const { known } = SerializerRules;
  if (!known) return undefined;
  const named = known.classes().filter((type) => type.name === name);
  const fitting = named.filter((type) => rules.every((rule) => known.of(type).has(rule)));
  const isExact = (type: Class): boolean =>
    known.of(type).size === rules.length && isDeepStrictEqual(known.targetsOf(type), targets);
  const [type, ...others] = fitting.length > 1 ? fitting.filter(isExact) : fitting;
  // The methods of a mixin can differ by what they close over, which nothing shows.
  return type && others.every((other) => members.length === 0 && known.areAlike(type, other)) ? type : undefined;
}

/** The only subtype of that name whose rules are all those of `base`. */
function findSubtype(name: string, base: Class | undefined): Class | undefined {
  const { known } = SerializerRules;
  const fits = (type: Class): boolean =>
    (!base || type.prototype instanceof (base as ObjectConstructor)) &&
    known?.of(type).size === (base ? known?.of(base).size : 0);
  const [type, other] = known?.subtypes().filter((each) => each.name === name && fits(each)) ?? [];
  return other ? undefined : type;
}

/** Stops every copy of class-transformer, which reads `value.constructor.prototype.constructor` to find the rules. */
function refusingClass(refuse: (what: string) => never): Class {
  function Unrestored(): void {}
  const what =
    "its class's serialization rules. Return plain data. Or keep class-transformer out of the bundle, give the class " +
    'a unique name, and remove its toJSON';
  Object.defineProperty(Unrestored.prototype, 'constructor', { get: () => refuse(what) });
  return Unrestored;
}
