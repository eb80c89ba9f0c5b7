import type { Type } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import type { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';

/** The classes of all providers and controllers, without duplicates. */
export function classesIn(modules: ModulesContainer): Set<Type> {
  return new Set([...providersIn(modules)].map(([type]) => type));
}

/** All providers and controllers, each with its class. */
export function* providersIn(modules: ModulesContainer): Generator<[Type, InstanceWrapper]> {
  for (const { providers, controllers } of modules.values()) {
    for (const wrapper of [...providers.values(), ...controllers.values()]) {
      const { metatype, instance, isFactory } = wrapper;
      const type = isClass(metatype) && !isFactory ? metatype : (instance as object | undefined)?.constructor;
      if (isClass(type)) yield [type, wrapper];
    }
  }
}

/** A factory is a function too. */
function isClass(value: unknown): value is Type {
  return typeof value === 'function' && typeof value.prototype === 'object' && value.prototype !== null;
}
