import { jest } from '@jest/globals';

// These packages `require` Nest's ES modules, which Node can do and Jest can't.
for (const name of [
  'common',
  'core',
  'core/injector/injector',
  'core/errors/exceptions/unknown-dependencies.exception',
]) {
  const loaded: unknown = await import(`@nestjs/${name}`);
  jest.doMock(`@nestjs/${name}`, () => loaded);
}

export const { ClsModule, ClsServiceManager } = await import('nestjs-cls');
export const { ClsPluginTransactional, Propagation, Transactional, TransactionHost } =
  await import('@nestjs-cls/transactional');
export const { TransactionalAdapterDrizzleOrm } = await import('@nestjs-cls/transactional-adapter-drizzle-orm');
export const { TransactionalAdapterTypeOrm } = await import('@nestjs-cls/transactional-adapter-typeorm');
