import Module from 'node:module';
import type { ModulesContainer } from '@nestjs/core';
import { warnOfChangedDependency } from '../../shared/changed-dependency.js';
import type { Notices } from '../../shared/warnings.js';
import { moduleUrl } from '../../thread/module-url.js';
import { DIRECT_CALLERS, isCalledBy, type DirectCaller } from './direct-callers.js';

/** For each package, the Nest module whose presence shows that the application uses it. */
const MODULES: Readonly<Record<string, string>> = {
  '@nestjs/event-emitter': 'EventEmitterModule',
  '@nestjs/schedule': 'ScheduleModule',
  '@nestjs/bullmq': 'BullModule',
  '@nestjs/cqrs': 'CqrsModule',
};

type Exports = Partial<Record<string, (argument: unknown) => (...target: unknown[]) => unknown>>;

/**
 * Warns if a package that the application uses no longer sets the metadata in {@link DIRECT_CALLERS}. The check applies
 * the package's public decorators to a throwaway class.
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

/** Loads a package that the application uses. Returns undefined if it can't be found, as in a bundle. */
function loadInstalled(dependency: string): Exports | undefined {
  try {
    // Webpack warns about a `createRequire` call that it can see but not resolve.
    return Reflect.get(Module, 'createRequire')(moduleUrl)(dependency) as Exports;
  } catch {
    return undefined;
  }
}
