import { Inject, Module, type DynamicModule, type NestModule, type Type } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { checkDashboardOptions, type LockDashboardOptions } from './dashboard-options.js';
import { allowTrailingSlash, createController } from './dashboard.controller.js';
import { DASHBOARD_OPTIONS, LockDashboard } from './lock-dashboard.js';

const CONTROLLER = Symbol('LockDashboardModule: controller');

/**
 * Adds a web page that shows who holds and who waits for locks, and the most contended keys, across all processes.
 * Import the module in every process, even in a process without HTTP, so that each process reports its lock activity.
 * Processes report nothing while nobody has the page open.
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

  /**
   * Registers the dashboard at `options.path`, protected by `options.guards`.
   * @throws LockArgumentError for invalid options, and if there are no `guards` and `insecure` isn't true.
   */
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
