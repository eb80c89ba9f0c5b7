import type { DynamicModule, Provider } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { lockHttpProvider } from '../http/lock-http.interceptor.js';
import { HTTP_RESPONSES, resolveHttp } from '../http/error-responses.js';
import { decoratedLockOptions } from './startup-checks.js';
import { checkInstanceName, getLockServiceToken } from '../service/lock-service-token.js';
import { LockService } from '../service/lock.service.js';
import type { RedisLockModuleOptions } from '../service/module-options.js';
import { LockInstances } from './lock-instances.js';
import { RedisLockLastModule } from './shutdown.modules.js';
import { LockStartup } from './lock-startup.js';
import { watchDataSourcesEarly } from './watch-data-sources.js';

/**
 * Adds the providers of an instance to a module.
 * @throws LockArgumentError for an invalid name.
 */
export function withLockProviders(
  definition: DynamicModule,
  optionsToken: string | symbol,
  name?: string,
): DynamicModule {
  if (name !== undefined) checkInstanceName(name, 'RedisLockModule');
  const token = getLockServiceToken(name);
  const providers: Provider[] = [
    {
      provide: token,
      // Injecting HTTP_RESPONSES validates it first: if it's invalid, the app must fail before anything connects.
      inject: [optionsToken, ModulesContainer, LockInstances, ...(name === undefined ? [HTTP_RESPONSES] : [])],
      useFactory: async (options: RedisLockModuleOptions, modules: ModulesContainer, instances: LockInstances) =>
        instances.start(() => new LockService(options, name, decoratedLockOptions(modules, name))),
    },
    {
      // A separate provider, so that it also sees a service that a test has substituted for ours.
      provide: LockStartup,
      inject: [ModulesContainer, LockInstances, token],
      useFactory: async (modules: ModulesContainer, instances: LockInstances, locks: LockService) => {
        await instances.add(locks, name);
        watchDataSourcesEarly(modules, instances);
        return new LockStartup(modules, instances, locks, name);
      },
    },
    lockHttpProvider,
  ];
  const exported: NonNullable<DynamicModule['exports']> = [token];
  if (name === undefined) {
    // The interceptors of all instances inject it.
    exported.push(HTTP_RESPONSES);
    providers.push({
      provide: HTTP_RESPONSES,
      inject: [optionsToken],
      useFactory: (options?: RedisLockModuleOptions) => resolveHttp(options?.http),
    });
  }
  return {
    ...definition,
    imports: [...(definition.imports ?? []), RedisLockLastModule],
    providers: [...(definition.providers ?? []), ...providers],
    exports: exported,
  };
}
