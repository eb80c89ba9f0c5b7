import { expect, jest, test } from '@jest/globals';
import { PATH_METADATA, ROUTE_ARGS_METADATA, SSE_METADATA } from '@nestjs/common/constants.js';
import { BaseExceptionFilter, ModulesContainer } from '@nestjs/core';
import { checkNestInternals } from '../../../libs/redis-lock/src/nest/module/nest-internals.js';
import { describeWithRedis } from '../../support/redis.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

function hideMetadata(hidden: string): void {
  const { getMetadata } = Reflect;
  const metadata = jest
    .spyOn(Reflect, 'getMetadata')
    .mockImplementation((key, ...rest): unknown => (key === hidden ? undefined : getMetadata(key, ...rest)));
  queueMicrotask(() => metadata.mockRestore());
}

describeWithRedis('The check of undocumented members of Nest', () => {
  const fixture = NestFixture.use();
  const changes = (): string[] => fixture.logs.of('warn').filter((line) => line.includes('DEPENDENCY_CHANGED'));

  test('logs nothing with the installed version', async () => {
    await fixture.module({});
    expect([changes(), fixture.logs.of('error')]).toEqual([[], []]);
  });

  test("warns at startup if Nest's filter would send a key to the client", async () => {
    const filter = jest
      .spyOn(BaseExceptionFilter.prototype, 'handleUnknownError')
      .mockImplementation((error, _, server) => void server.reply({}, { message: (error as Error).message }, 500));
    fixture.closeLater(() => filter.mockRestore());
    await fixture.module({});
    expect(changes()).toEqual([expect.stringContaining('BaseExceptionFilter.isHttpError')]);
  });

  test.each<[string, (modules: ModulesContainer) => void]>([
    ['Module.distance', (modules) => modules.forEach((module) => Object.assign(module, { distance: undefined }))],
    [
      'InstanceWrapper.settlementSignal',
      (modules) =>
        modules.forEach(({ providers }) => providers.forEach((each) => Object.assign(each, { settlementSignal: {} }))),
    ],
    ['metadata for @Res() and @Next()', () => hideMetadata(ROUTE_ARGS_METADATA)],
    ['metadata for @Sse() and paths', () => hideMetadata(SSE_METADATA)],
    ['metadata for @Sse() and paths', () => hideMetadata(PATH_METADATA)],
  ])('warns without %s', async (member, remove) => {
    const app = await fixture.module({});
    const [modules, locks] = [app.get(ModulesContainer), locksOf(app)];
    remove(modules);
    checkNestInternals(modules, locks as unknown as Parameters<typeof checkNestInternals>[1]);
    expect(changes()).toEqual([expect.stringContaining(member)]);
  });
});
