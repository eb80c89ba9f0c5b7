import type { ModulesContainer } from '@nestjs/core';
import { methodLocksOf } from '../locked/method-lock-registry.js';
import { attachLockService, injectedService } from '../locked/wrap-method.js';
import { providersIn } from '../service/discovery.js';
import type { LockService } from '../service/lock.service.js';
import type { LockInstances } from './lock-instances.js';
import { findCore } from '../../client/core-of.js';

/** Gives their lock services to the providers from `useFactory` and `useValue`, into which Nest injects nothing. */
export function serveUnbuiltProviders(modules: ModulesContainer, instances: LockInstances): void {
  for (const [type, wrappers] of providersIn(modules).decorated) {
    const unbuilt = wrappers.filter(({ isNotMetatype }) => isNotMetatype);
    if (unbuilt.length === 0) continue;
    const methodLocks = [...methodLocksOf(type).values()].flat();
    for (const name of new Set(methodLocks.filter(({ call }) => call).map(({ instance }) => instance))) {
      const [locks, other] = instances.named(name);
      // If several services have this name, the provider gets none. Its overrides then throw, like its other methods.
      if (locks) for (const { instance } of unbuilt) serve(instance as object, other ? undefined : locks, name);
    }
  }
}

function serve(provider: object, locks: LockService | undefined, name: string | undefined): void {
  try {
    const own = injectedService(provider, name);
    // Tests may pass one object to one application after another.
    if (!own || findCore(own)?.engine.shutdown.state === 'closed') attachLockService(provider, locks, name);
  } catch {
    // It's frozen, has no instance outside a request, or is a proxy whose traps throw there.
  }
}
