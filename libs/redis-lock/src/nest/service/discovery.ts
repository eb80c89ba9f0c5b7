import type { Type } from '@nestjs/common';
import { DiscoveryService, type ModulesContainer } from '@nestjs/core';
import type { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';

/** The classes of all providers and controllers, without duplicates. */
export function classesIn(modules: ModulesContainer): Set<Type> {
  return new Set([...providersIn(modules)].map(([type]) => type));
}

/** All providers and controllers, each with its class. */
export function* providersIn(modules: ModulesContainer): Generator<[Type, InstanceWrapper]> {
  const discovery = new DiscoveryService(modules);
  for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
    if (hasFailed(wrapper)) continue;
    const type = [(wrapper.instance as object | undefined)?.constructor, wrapper.metatype].find(isClass);
    if (type) yield [type, wrapper];
  }
}

/** On Nest 11.0, reading the instance of a provider that has failed overflows the stack. */
function hasFailed(wrapper: InstanceWrapper): boolean {
  try {
    Reflect.get(wrapper, 'instance');
    return false;
  } catch {
    return true;
  }
}

/** Distinguishes a class from a factory, which is also a function. */
function isClass(value: unknown): value is Type {
  return typeof value === 'function' && typeof value.prototype === 'object' && value.prototype !== null;
}
