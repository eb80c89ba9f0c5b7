import { describe, expect, test } from '@jest/globals';
import * as bullmq from '@nestjs/bullmq';
import { SetMetadata } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import * as cqrs from '@nestjs/cqrs';
import * as eventEmitter from '@nestjs/event-emitter';
import * as schedule from '@nestjs/schedule';
import { checkDirectCallers } from '../../../libs/redis-lock/src/nest/locked/direct-callers-check.js';

const INSTALLED: Record<string, object> = {
  '@nestjs/bullmq': bullmq,
  '@nestjs/cqrs': cqrs,
  '@nestjs/event-emitter': eventEmitter,
  '@nestjs/schedule': schedule,
};
const ALL = [bullmq.BullModule, cqrs.CqrsModule, eventEmitter.EventEmitterModule, schedule.ScheduleModule];

function warningsOf(used: readonly object[], packages: Record<string, object>): string[] {
  const warnings: string[] = [];
  const modules = new Map(used.map((metatype, index) => [String(index), { metatype }])) as ModulesContainer;
  const notices = { warn: (code: string, message: string) => warnings.push(`[${code}] ${message}`) };
  checkDirectCallers(modules, notices, (name) => packages[name]);
  return warnings;
}

describe("The check of other packages' metadata", () => {
  test('passes with the installed versions', () => {
    expect(warningsOf(ALL, INSTALLED)).toEqual([]);
  });

  test.each([
    ['@nestjs/event-emitter', 'OnEvent'],
    ['@nestjs/schedule', 'Interval'],
    ['@nestjs/bullmq', 'Processor'],
    ['@nestjs/cqrs', 'QueryHandler'],
  ])('warns if %s renames the key of @%s', (name, decorator) => {
    const changed = { ...INSTALLED[name], [decorator]: () => SetMetadata('renamed', true) };
    expect(warningsOf(ALL, { ...INSTALLED, [name]: changed })).toEqual([
      expect.stringMatching(`^\\[DEPENDENCY_CHANGED\\] This version of ${name} .* @${decorator} isn't recognized`),
    ]);
  });

  test("ignores a package that the application doesn't use, or that can't be loaded", () => {
    expect(warningsOf([cqrs.CqrsModule], { '@nestjs/schedule': {} })).toEqual([]);
  });
});
