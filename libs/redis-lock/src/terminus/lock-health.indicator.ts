import { Inject, Injectable } from '@nestjs/common';
import { ModuleRef } from '@nestjs/core';
import { HealthIndicatorService, type HealthIndicatorResult } from '@nestjs/terminus';
import type { HealthOptions } from '../client/options/health-options.js';
import { findLockService } from '../nest/service/lock-service-token.js';
import type { LockHealth, LockProblem } from '../shared/health.js';
import { hideFields } from '../shared/hidden-field.js';
import { assertKnownOptions } from '../shared/invalid-option.js';
import { ResultCache } from './result-cache.js';

/** Options of {@link LockHealthIndicator.isHealthy}. */
export interface LockHealthCheckOptions extends HealthOptions {
  /**
   * Which lock module to check, if your app has several: the name from `RedisLockModule.forRoot({ name })`.
   * @default the lock module without a name
   */
  instance?: string;
}

/**
 * The details that `LockHealthIndicator` adds to a health check's response, besides the status. They contain no lock
 * key, address or password.
 */
export type LockHealthDetails = {
  /** How long Redis took to reply, in ms. Absent if it didn't. */
  readonly roundTripMs?: number;
  /** What is wrong. Absent if nothing is. */
  readonly problems?: readonly LockProblem[];
};

/**
 * Tells `@nestjs/terminus` whether this application can acquire locks. Add it to the providers of a module that imports
 * `TerminusModule`. One indicator serves all instances of `RedisLockModule`.
 *
 * >```ts
 * >@Get('ready')
 * >@HealthCheck()
 * >ready() {
 * >   return this.health.check([() => this.locks.isHealthy()]);
 * >}
 * >```
 */
@Injectable()
export class LockHealthIndicator {
  private readonly cache = new ResultCache<LockHealth>();

  /** @internal */
  constructor(
    @Inject(ModuleRef) private readonly modules: ModuleRef,
    @Inject(HealthIndicatorService) private readonly indicators: HealthIndicatorService,
  ) {
    // They would lead a logger through the whole application.
    hideFields(this, 'modules', 'indicators');
  }

  /**
   * Checks whether the application can acquire locks, by running the commands of a real lock on a scratch key. Calls
   * within one second share one result.
   *
   * If locks work but something is wrong, the status is `degraded`. Versions of terminus before 12.2 don't have that
   * status, so they report `up`, with a list of `problems`.
   * @param key the name of the check in the response.
   * @throws LockArgumentError for an invalid option, or if no lock module has the name in `instance`.
   */
  async isHealthy<Key extends string = 'locks'>(
    key: Key = 'locks' as Key,
    options: LockHealthCheckOptions = {},
  ): Promise<HealthIndicatorResult<Key>> {
    assertKnownOptions(options, ['timeout', 'instance'], 'isHealthy');
    const { instance, ...healthOptions } = options;
    const locks = findLockService(this.modules, instance, 'LockHealthIndicator', 'isHealthy');
    const cacheKey = `${String(healthOptions.timeout)} ${instance ?? ''}`;
    const { status, ...health } = await this.cache.get(cacheKey, async () => locks.health(healthOptions));
    const session: Session<Key> = this.indicators.check(key);
    const createResult = session[status] ?? session.up;
    return createResult.call(session, toDetails(health));
  }
}

type ResultFactory<Key extends string> = (details: LockHealthDetails) => HealthIndicatorResult<Key>;

/** The object with which terminus creates results. Only 12.2 and later have `degraded`. */
interface Session<Key extends string> {
  readonly up: ResultFactory<Key>;
  readonly down: ResultFactory<Key>;
  readonly degraded?: ResultFactory<Key>;
}

function toDetails({ roundTripMs, problems }: Omit<LockHealth, 'status'>): LockHealthDetails {
  return {
    ...(roundTripMs !== undefined && { roundTripMs: Math.round(roundTripMs * 10) / 10 }),
    ...(problems.length > 0 && { problems }),
  };
}
