import type { Type } from '@nestjs/common';
import { DiscoveryService, type ModulesContainer } from '@nestjs/core';
import type { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';
import { countMarks, isDecorated } from './decorated-classes.js';

/** The providers and controllers of an application, by their class. */
export interface Providers {
  readonly all: ReadonlyMap<Type, readonly InstanceWrapper[]>;
  /** The classes that have or inherit a decorated method, or `@LockDefaults`. Most checks need no others. */
  readonly decorated: ReadonlyMap<Type, readonly InstanceWrapper[]>;
}

interface Scan extends Providers {
  readonly revision: number;
  /** What each provider was at the time. */
  readonly instances: readonly (readonly [InstanceWrapper, unknown])[];
}

const scans = new WeakMap<ModulesContainer, Scan>();

/**
 * An application may have thousands of providers, so all hooks of the startup share one pass over them. It's repeated
 * only if a provider has since been built, replaced, decorated or added, as by a module that is loaded lazily.
 */
export function providersIn(modules: ModulesContainer): Providers {
  const last = scans.get(modules);
  const wrappers = wrappersOf(modules);
  const isSame = ([wrapper, instance]: Scan['instances'][number], index: number): boolean =>
    wrapper === wrappers[index] && Object.is(instanceOf(wrapper), instance);
  if (last?.revision === revisionOf(modules) && last.instances.every(isSame)) return last;
  const fresh = scan(wrappers, revisionOf(modules));
  scans.set(modules, fresh);
  return fresh;
}

function wrappersOf(modules: ModulesContainer): InstanceWrapper[] {
  const discovery = new DiscoveryService(modules);
  return [...discovery.getProviders(), ...discovery.getControllers()];
}

function scan(providers: readonly InstanceWrapper[], revision: number): Scan {
  const all = new Map<Type, InstanceWrapper[]>();
  const decorated = new Map<Type, InstanceWrapper[]>();
  const instances = providers.map((each) => [each, instanceOf(each)] as const);
  for (const [wrapper, instance] of instances) {
    if (instance === FAILED) continue;
    const type = [(instance as object | undefined)?.constructor, wrapper.metatype].find(isClass);
    if (!type) continue;
    const wrappers = all.getOrInsert(type, []);
    wrappers.push(wrapper);
    if (isDecorated(type.prototype as object)) decorated.set(type, wrappers);
  }
  return { all, decorated, instances, revision };
}

/** A number that grows with each provider, controller and decorator. */
export function revisionOf(modules: ModulesContainer): number {
  return modules
    .values()
    .reduce((sum, { providers, controllers }) => sum + providers.size + controllers.size, countMarks());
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
