import { types } from 'node:util';
import { DiscoveryService, type ModulesContainer } from '@nestjs/core';
import { watchDataSource } from '../../transactions/typeorm/watch-data-source.js';
import type { DataSourceLike } from '../../transactions/typeorm/typeorm-types.js';
import { LockService } from '../service/lock.service.js';

/** Watches the TypeORM data sources that the application's providers currently have. */
export function watchDataSources(modules: ModulesContainer): void {
  const providers = providersOf(modules);
  const locks = providers.map(({ instance }): unknown => instance).find(isWatching);
  if (!locks) return;
  const dataSources = providers.flatMap(({ instance }) => watchIn(instance));
  for (const dataSource of dataSources) watchDataSource(dataSource).warnings = locks.warnings;
}

/**
 * Watches each provider's data sources as soon as it's created, because a test that only compiles its module runs no
 * hooks. Without Nest's undocumented `settlementSignal`, watching begins with `init()`.
 */
export function watchDataSourcesEarly(modules: ModulesContainer, locks: unknown): void {
  if (!isWatching(locks)) return;
  for (const wrapper of providersOf(modules)) {
    void wrapper.settlementSignal?.asPromise?.().then(() => watchIn(wrapper.instance));
  }
}

function isWatching(provider: unknown): provider is LockService {
  return isInspectable(provider) && provider instanceof LockService && provider.deps.watchTransactions !== false;
}

function providersOf(modules: ModulesContainer): ReturnType<DiscoveryService['getProviders']> {
  return new DiscoveryService(modules).getProviders();
}

/** A provider may be the data source, or a manager, repository or service that refers to it. */
function watchIn(provider: unknown): DataSourceLike[] {
  const candidates = [provider, ...valuesOf(provider), ...valuesOf(ownValue(provider, 'manager'))];
  const dataSources = candidates.filter(isDataSource);
  for (const dataSource of dataSources) watchDataSource(dataSource);
  return dataSources;
}

/** Recognizes a data source by its public members, because the library doesn't import TypeORM. */
function isDataSource(value: unknown): value is DataSourceLike {
  const hasLists = ['entityMetadatas', 'migrations'].every((name) => Array.isArray(ownValue(value, name)));
  return hasLists && 'createEntityManager' in Object(value);
}

function valuesOf(owner: unknown): unknown[] {
  if (!isInspectable(owner) || Array.isArray(owner) || ArrayBuffer.isView(owner)) return [];
  return Object.keys(owner).map((name) => ownValue(owner, name));
}

/** Reads a property without running a getter, which could throw outside a request. */
function ownValue(owner: unknown, name: string): unknown {
  return isInspectable(owner) ? Object.getOwnPropertyDescriptor(owner, name)?.value : undefined;
}

/** Excludes proxies, because their traps could throw outside a request too. */
function isInspectable(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !types.isProxy(value);
}
