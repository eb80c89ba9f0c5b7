import { Next, Res, Sse } from '@nestjs/common';
import { PATH_METADATA } from '@nestjs/common/constants.js';
import type { ModulesContainer } from '@nestjs/core';
import { isKeyHiddenFromClients } from '../../compat/status-code.js';
import { warnOfChangedDependency, type ReliedOn } from '../../shared/changed-dependency.js';
import { writesOwnResponse } from '../http/http-response.js';
import { sendsEvents } from '../http/inline-interceptor.js';
import type { LockService } from '../service/lock.service.js';
import { isMock } from '../service/mocked-service.js';
import { canWatchEarly } from './watch-data-sources.js';
import { canSetDistance } from './shutdown.modules.js';

interface Internal extends ReliedOn {
  readonly fits: (modules: ModulesContainer) => boolean;
}

/** The undocumented members of Nest that can be checked at startup. */
const INTERNALS: readonly Internal[] = [
  {
    dependency: '@nestjs/core',
    member: 'BaseExceptionFilter.isHttpError',
    consequence: 'a lock error from a guard or from middleware may reveal its key to the client',
    fits: isKeyHiddenFromClients,
  },
  {
    dependency: '@nestjs/core',
    member: 'Module.distance',
    consequence: 'the locks may close during shutdown while other modules still need them',
    fits: canSetDistance,
  },
  {
    dependency: '@nestjs/core',
    member: 'InstanceWrapper.settlementSignal',
    consequence: "TypeORM's transactions are only watched from init() on",
    fits: canWatchEarly,
  },
  {
    dependency: '@nestjs/common',
    member: 'metadata for @Res() and @Next()',
    consequence: '@LockedHandler and @IdempotentHandler cannot tell whether a handler writes its own response',
    fits: recognizesOwnResponses,
  },
  {
    dependency: '@nestjs/common',
    member: 'metadata for @Sse() and paths',
    consequence: "an event stream may report errors differently, and a route's foreign placeholders get no warning",
    fits: recognizesRoutes,
  },
];

/** Warns of each undocumented member that the installed version of Nest lacks. */
export function checkNestInternals(modules: ModulesContainer, locks: LockService): void {
  if (isMock(locks)) return;
  for (const internal of INTERNALS) if (!internal.fits(modules)) warnOfChangedDependency(locks.warnings, internal);
}

function recognizesOwnResponses(): boolean {
  const writesWith = (decorator: ParameterDecorator): boolean => {
    class Probe {
      handle(): void {}
    }
    decorator(Probe.prototype, 'handle', 0);
    return writesOwnResponse(Probe, 'handle');
  };
  return writesWith(Res()) && writesWith(Next()) && !writesWith(Res({ passthrough: true }));
}

function recognizesRoutes(): boolean {
  const handler = (): void => undefined;
  Sse('probe')({}, 'handle', { value: handler });
  return sendsEvents(handler) && Reflect.getMetadata(PATH_METADATA, handler) === 'probe';
}
