import Module from 'node:module';
import type { ModulesContainer } from '@nestjs/core';
import { warnOfChangedDependency } from '../../shared/changed-dependency.js';
import type { Notices } from '../../shared/warnings.js';
import { moduleUrl } from '../../thread/module-url.js';
import { DIRECT_CALLERS, isCalledBy, type DirectCaller } from './direct-callers.js';

/** The module that shows that an application uses a package. */
const MODULES: Readonly<Record<string, string>> = {
  '@nestjs/event-emitter': 'EventEmitterModule',
  '@nestjs/schedule': 'ScheduleModule',
  '@nestjs/bullmq': 'BullModule',
  '@nestjs/cqrs': 'CqrsModule',
};

type Exports = Partial<Record<string, (argument: unknown) => (...target: unknown[]) => unknown>>;

/**
 * Warns if a package that the application uses no longer leaves the metadata in {@link DIRECT_CALLERS}. It finds out by
 * applying the package's public decorators to a class of its own.
 */
export function checkDirectCallers(modules: ModulesContainer, warnings: Notices, load = loadInstalled): void {
  const used = new Set([...modules.values()].map(({ metatype }) => metatype.name));
  for (const caller of DIRECT_CALLERS) {
    const { dependency, decorator, key } = caller;
    const exported = used.has(MODULES[dependency] ?? '') ? load(dependency) : undefined;
    if (!exported || isRecognized(caller, exported)) continue;
    warnOfChangedDependency(warnings, {
      dependency,
      member: `metadata "${key}"`,
      consequence: `@${decorator} isn't recognized, and you get no warning about a lock that doesn't work with it`,
    });
  }
}

function isRecognized(caller: DirectCaller, exported: Exports): boolean {
  class Probe {
    run(): void {}
  }
  const { prototype } = Probe;
  try {
    // Only the decorators of @nestjs/cqrs look at their argument: they write to the class of the message.
    const decorate = exported[caller.decorator]?.(caller.dependency === '@nestjs/cqrs' ? Probe : 'probe');
    if (caller.method === undefined) decorate?.(prototype, 'run', Object.getOwnPropertyDescriptor(prototype, 'run'));
    else decorate?.(Probe);
  } catch {
    return false;
  }
  return isCalledBy(caller, Probe, caller.method ?? 'run');
}

/** The exports of a package that the application has loaded; undefined where it can't be found, as in a bundle. */
function loadInstalled(dependency: string): Exports | undefined {
  try {
    // Webpack warns of a `createRequire` that it can see but not follow.
    return Reflect.get(Module, 'createRequire')(moduleUrl)(dependency) as Exports;
  } catch {
    return undefined;
  }
}
