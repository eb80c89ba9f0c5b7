import type { Type } from '@nestjs/common';
import { DiscoveryService, type ModulesContainer } from '@nestjs/core';
import type { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';

/** The providers and controllers of an application, by their class. */
export interface Providers {
  readonly all: ReadonlyMap<Type, readonly InstanceWrapper[]>;
  /** The classes that have or inherit a decorated method, or `@LockDefaults`. Most checks need no others. */
  readonly decorated: ReadonlyMap<Type, readonly InstanceWrapper[]>;
}

interface Scan extends Providers {
  readonly moduleCount: number;
  /** The providers that had no instance. A factory's class is only known once it has run. */
  readonly unbuilt: readonly InstanceWrapper[];
}

const decoratedPrototypes = new WeakSet<object>();

let scans = new WeakMap<ModulesContainer, Scan>();

/** Puts a class and its subclasses among {@link Providers.decorated}. */
export function markDecorated(prototype: object): void {
  decoratedPrototypes.add(prototype);
  // An application may apply a decorator as late as in a hook.
  scans = new WeakMap();
}

/**
 * An application may have thousands of providers, so all hooks of the startup share one pass over them. It's repeated
 * only once a factory has run, such as one of ours, or a module has been loaded lazily.
 */
export function providersIn(modules: ModulesContainer): Providers {
  const last = scans.get(modules);
  if (last?.moduleCount === modules.size && !last.unbuilt.some((each) => instanceOf(each))) return last;
  const fresh = scan(modules);
  scans.set(modules, fresh);
  return fresh;
}

function scan(modules: ModulesContainer): Scan {
  const discovery = new DiscoveryService(modules);
  const all = new Map<Type, InstanceWrapper[]>();
  const decorated = new Map<Type, InstanceWrapper[]>();
  const unbuilt: InstanceWrapper[] = [];
  for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
    const instance = instanceOf(wrapper);
    if (instance === FAILED) continue;
    if (!instance) unbuilt.push(wrapper);
    const type = [(instance as object | undefined)?.constructor, wrapper.metatype].find(isClass);
    if (!type) continue;
    const wrappers = all.getOrInsert(type, []);
    wrappers.push(wrapper);
    if (isDecorated(type.prototype as object)) decorated.set(type, wrappers);
  }
  return { all, decorated, unbuilt, moduleCount: modules.size };
}

function isDecorated(prototype: object | null): boolean {
  return prototype !== null && (decoratedPrototypes.has(prototype) || isDecorated(Reflect.getPrototypeOf(prototype)));
}

const FAILED = Symbol('failed');

/** On Nest 11.0, reading the instance of a provider that has failed overflows the stack. */
function instanceOf(wrapper: InstanceWrapper): unknown {
  try {
    return wrapper.instance;
  } catch {
    return FAILED;
  }
}

/** Distinguishes a class from a factory, which is also a function. */
function isClass(value: unknown): value is Type {
  return typeof value === 'function' && typeof value.prototype === 'object' && value.prototype !== null;
}
