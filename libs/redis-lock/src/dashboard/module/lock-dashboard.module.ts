import { Inject, Module, type DynamicModule, type NestModule, type Type } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { checkDashboardOptions, type LockDashboardOptions } from './dashboard-options.js';
import { allowTrailingSlash, createController } from './dashboard.controller.js';
import { DASHBOARD_OPTIONS, LockDashboard } from './lock-dashboard.js';

const CONTROLLER = Symbol('LockDashboardModule: controller');

/**
 * Adds a page that shows the holders, waiters and hot keys of all processes. Import it in every process, even one
 * without HTTP, so that each reports its lock activity. Nothing is sent while no page is open.
 * @example
 * ```ts
 * LockDashboardModule.forRoot({ path: 'locks', guards: [AdminGuard] }) // read-only
 * LockDashboardModule.forRoot({ path: 'locks', guards: [AdminGuard], actions: true }) // can force-release locks
 * LockDashboardModule.forRoot({ path: 'locks', guards: [AdminGuard], taskActions: true }) // can run and pause tasks
 * ```
 */
@Module({})
export class LockDashboardModule implements NestModule {
  /** @internal */
  constructor(
    @Inject(HttpAdapterHost) private readonly host: HttpAdapterHost,
    @Inject(CONTROLLER) private readonly controller: Type,
  ) {}

  /** @throws LockArgumentError for invalid options, and if there are no `guards` and `insecure` isn't true. */
  static forRoot(options: LockDashboardOptions): DynamicModule {
    checkDashboardOptions(options);
    const controller = createController(options);
    return {
      module: LockDashboardModule,
      imports: options.imports ?? [],
      controllers: [controller],
      providers: [
        LockDashboard,
        { provide: DASHBOARD_OPTIONS, useValue: options },
        { provide: CONTROLLER, useValue: controller },
      ],
    };
  }

  /** Nest calls this before it reads the routes. */
  configure(): void {
    if (this.host.httpAdapter?.getType() === 'fastify') allowTrailingSlash(this.controller);
  }
}
