// The value classes of common packages. A repeat loads the class itself, since its node may never have run the work.
import * as nodeModule from 'node:module';
import { join } from 'node:path';
import { loadedExports } from '../../shared/loaded-exports.js';
import type { LostValue, Restorer } from './built-in-values.js';

/** A package may have another copy of its classes for each. `generated` is the one that Prisma puts beside a client. */
const LOADERS = ['require', 'import', 'generated'] as const;

type Loader = (typeof LOADERS)[number];

/** The classes of those packages, none of which the library imports. */
interface ValueClass {
  new (text: string): object;
  fromISO(text: string, options: object): { toISO(): string };
}

interface Exports extends Partial<Record<'Decimal' | 'ObjectId' | 'DateTime', ValueClass>> {
  readonly Types?: { readonly ObjectId: ValueClass };
}

interface Kind<Value = never> {
  /** Must be false for other classes, because a package is loaded next. */
  fits(value: object): boolean;
  classIn(exports: Exports): ValueClass | undefined;
  /** Its exact text, which the app's own `toJSON` may not give, and what else it needs. */
  detailsOf(value: Value): readonly [text: string, ...more: string[]] | undefined;
  make(type: ValueClass, text: string, ...more: string[]): object;
}

const DECIMAL: Kind<{ valueOf(): string }> = {
  fits: (value) => Reflect.get(value, Symbol.toStringTag) === 'Decimal',
  classIn: ({ Decimal }) => Decimal,
  detailsOf: (value) => [value.valueOf()],
  make: (type, text) => new type(text),
};

const OBJECT_ID: Kind<{ toHexString(): string }> = {
  fits: (value) => 'toHexString' in value && value.constructor.name === 'ObjectId',
  classIn: ({ ObjectId, Types }) => Types?.ObjectId ?? ObjectId,
  detailsOf: (value) => [value.toHexString()],
  make: (type, text) => new type(text),
};

const LUXON_DATE: Kind<{ toISO(): string | null; zone: { type: string }; zoneName: string; locale: string }> = {
  fits: (value) => 'toISO' in value && 'zoneName' in value,
  classIn: ({ DateTime }) => DateTime,
  detailsOf(value) {
    const text = value.toISO();
    return text === null ? undefined : [text, value.zone.type === 'system' ? 'system' : value.zoneName, value.locale];
  },
  make(type, text, zone, locale) {
    const date = type.fromISO(text, { zone, locale });
    // This node may be in another zone.
    return date.toISO() === text ? date : type.fromISO(text, { setZone: true, locale });
  },
};

const PRISMA_RUNTIME = /[\\/]runtime[\\/](?:client|library)\.js$/u;

/** By the module that exports the class. These names are stored, and stored text can load no other module. */
const KINDS = new Map<string, Kind>([
  ['decimal.js', DECIMAL],
  ['@prisma/client/runtime/client', DECIMAL],
  ['@prisma/client/runtime/library', DECIMAL],
  ['bson', OBJECT_ID],
  ['mongodb', OBJECT_ID],
  ['mongoose', OBJECT_ID],
  ['luxon', LUXON_DATE],
]);

/** Where the class of a value is, if a node can load that very class. It can't load a bundled or a cloned one. */
const sources = new WeakMap<object, readonly [module: string, loader: Loader, kind: Kind] | undefined>();

/** The classes that have been found, by their loader and module. */
const classes = new Map<string, ValueClass>();

/** Returns the type of a value whose `toJSON` has given a primitive, if a repeat can restore it. */
export function packageTypeOf(value: object, json: unknown): LostValue | undefined {
  const type = Object(value.constructor) as object;
  const [module, loader, kind] = sources.getOrInsertComputed(type, () => sourceOf(value)) ?? [];
  const [text, ...more] = kind?.detailsOf(value as never) ?? [];
  // Null stands for the JSON, so that most values share their type.
  return module && text ? [module, loader, text === json ? null : text, ...more] : undefined;
}

function sourceOf(value: object): [string, Loader, Kind] | undefined {
  for (const [module, kind] of KINDS) {
    // An app with two databases has two generated copies, and each client takes the values of either.
    const isFrom = (loader: Loader): boolean =>
      loader === 'generated'
        ? generatedCopies(module).some(({ Decimal }) => Decimal === value.constructor)
        : classOf(module, loader, kind) === value.constructor;
    const loader = kind.fits(value) && LOADERS.find(isFrom);
    if (loader) return [module, loader, kind];
  }
  return undefined;
}

/** Undefined if this node lacks the package. */
export function packageRestorerOf(module: string, loader: Loader): Restorer | undefined {
  const kind = KINDS.get(module);
  const type = kind && LOADERS.includes(loader) ? classOf(module, loader, kind) : undefined;
  if (!kind || !type) return undefined;
  return (json: string, _: Loader, text: string | null, ...more: string[]) => kind.make(type, text ?? json, ...more);
}

function classOf(module: string, loader: Loader, kind: Kind): ValueClass | undefined {
  const type = classes.get(`${loader} ${module}`) ?? kind.classIn(load(module, loader));
  if (type) classes.set(`${loader} ${module}`, type);
  return type;
}

/** Loads a module as the app's entry file would, or else a file in its working directory. */
function load(module: string, loader: Loader): Exports {
  if (loader === 'generated') return generatedCopies(module)[0] ?? {};
  for (const from of [process.argv[1] ?? '', join(process.cwd(), 'index.js')]) {
    try {
      // webpack would replace a direct call.
      const require = Reflect.get(nodeModule, 'createRequire')(from);
      if (loader === 'require') return require(module) as Exports;
      const manifest = nodeModule.findPackageJSON(module, from) ?? '';
      const { name, exports } = require(manifest) as { name: string; exports: Record<string, Target> };
      return require(join(manifest, '..', importedFile(exports[module.replace(name, '.')] ?? exports))) as Exports;
    } catch {
      // The app doesn't have it there.
    }
  }
  return {};
}

function generatedCopies(module: string): Exports[] {
  return module.startsWith('@prisma/') ? loadedExports(PRISMA_RUNTIME).filter(({ Decimal }) => Decimal) : [];
}

/** An entry in the `exports` of a package. */
type Target = string | { readonly [condition: string]: Target };

/** The file that `import` picks. Node has no synchronous, public way to resolve one from another folder. */
function importedFile(target: Target | undefined): string {
  if (typeof target !== 'object') return target ?? '';
  return importedFile(Object.entries(target).find(([name]) => ['node', 'import', 'default'].includes(name))?.[1]);
}
