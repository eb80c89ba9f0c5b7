import type { DynamicModule, Provider } from '@nestjs/common';
import { APP_INTERCEPTOR, ModulesContainer } from '@nestjs/core';
import { LockHttpInterceptor } from '../http/lock-http.interceptor.js';
import { HTTP_ANSWERS, resolveHttp } from '../http/http-answers.js';
import { decoratedLocks, LockReport } from './lock-report.js';
import { checkInstanceName, getLockServiceToken } from '../service/lock-service-token.js';
import { LockService } from '../service/lock.service.js';
import { ScheduledTasks } from '../schedule/scheduled-tasks.js';
import type { RedisLockModuleOptions } from '../service/module-options.js';
import { LockInstances } from './lock-instances.js';
import { RedisLockLastModule } from './shutdown.modules.js';
import { Leaders } from '../leader/leaders.js';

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
      // Injecting HTTP_ANSWERS validates it first: if it's invalid, the app must fail before anything connects.
      inject: [optionsToken, ModulesContainer, ...(name === undefined ? [HTTP_ANSWERS] : [])],
      useFactory: (options: RedisLockModuleOptions, modules: ModulesContainer) =>
        new LockService(options, name, decoratedLocks(modules, name)),
    },
    {
      provide: LockReport,
      inject: [ModulesContainer, token],
      useFactory: (modules: ModulesContainer, locks: LockService) => new LockReport(modules, name, locks),
    },
    {
      provide: ScheduledTasks,
      inject: [ModulesContainer, token],
      useFactory: (modules: ModulesContainer, locks: LockService) => new ScheduledTasks(modules, locks, name),
    },
    {
      provide: Leaders,
      inject: [ModulesContainer, token],
      useFactory: (modules: ModulesContainer, locks: LockService) => new Leaders(modules, locks, name),
    },
    {
      // A provider of its own, so that it also sees a service that a test has put in place of ours.
      provide: 'REDIS_LOCK_REGISTRATION',
      inject: [LockInstances, token],
      useFactory: (instances: LockInstances, locks: unknown) => instances.add(locks, name),
    },
    { provide: APP_INTERCEPTOR, useClass: LockHttpInterceptor },
  ];
  const exported: NonNullable<DynamicModule['exports']> = [token];
  if (name === undefined) {
    // The interceptors of all instances inject it.
    exported.push(HTTP_ANSWERS);
    providers.push({
      provide: HTTP_ANSWERS,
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
