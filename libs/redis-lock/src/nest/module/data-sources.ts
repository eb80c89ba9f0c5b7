import { types } from 'node:util';
import type { ModulesContainer } from '@nestjs/core';
import type { InstanceWrapper } from '@nestjs/core/injector/instance-wrapper.js';
import { watchDataSource } from '../../client/transactions/data-source.js';
import type { DataSourceLike } from '../../client/transactions/typeorm-shapes.js';
import { warnOfChangedDependency } from '../../shared/changed-dependency.js';
import { LockService } from '../service/lock.service.js';

const checked = new WeakSet<ModulesContainer>();

/** Watches the TypeORM data sources that the application's providers have by now. */
export function watchDataSources(modules: ModulesContainer): void {
  const providers = providersOf(modules);
  const dataSources = providers.flatMap(({ instance }) => watchIn(instance));
  const locks = providers.map(({ instance }): unknown => instance).find(isLockService);
  if (!locks || dataSources.length === 0) return;
  for (const dataSource of dataSources) watchDataSource(dataSource).hookCheck.warnings = locks.warnings;
  if (checked.has(modules) || providers.some(hasSettlementSignal)) return;
  checked.add(modules);
  warnOfChangedDependency(locks.warnings, {
    dependency: '@nestjs/core',
    member: 'InstanceWrapper.settlementSignal',
    consequence:
      "TypeORM's transactions are watched only after init(), and not in a test that only compiles its module",
  });
}

/**
 * Does the same as each provider is created, because a test that only compiles its module runs no hooks. Without Nest's
 * undocumented `settlementSignal`, watching begins with `init()`.
 */
export function watchDataSourcesEarly(modules: ModulesContainer): void {
  for (const wrapper of providersOf(modules).filter(hasSettlementSignal)) {
    void wrapper.settlementSignal?.asPromise().then(() => watchIn(wrapper.instance));
  }
}

function hasSettlementSignal({ settlementSignal }: InstanceWrapper): boolean {
  return typeof settlementSignal?.asPromise === 'function';
}

function isLockService(provider: unknown): provider is LockService {
  return isInspectable(provider) && provider instanceof LockService;
}

function providersOf(modules: ModulesContainer): InstanceWrapper[] {
  return [...modules.values()].flatMap(({ providers }) => [...providers.values()]);
}

/** A provider may be the data source, or a manager, repository or service that refers to it. */
function watchIn(provider: unknown): DataSourceLike[] {
  const candidates = [provider, ...valuesOf(provider), ...valuesOf(ownValue(provider, 'manager'))];
  const dataSources = candidates.filter(isDataSource);
  for (const dataSource of dataSources) watchDataSource(dataSource);
  return dataSources;
}

/** Goes by public members, because the library doesn't import TypeORM. */
function isDataSource(value: unknown): value is DataSourceLike {
  const hasLists = ['entityMetadatas', 'migrations'].every((name) => Array.isArray(ownValue(value, name)));
  return hasLists && 'createEntityManager' in Object(value);
}

function valuesOf(owner: unknown): unknown[] {
  if (!isInspectable(owner) || Array.isArray(owner) || ArrayBuffer.isView(owner)) return [];
  return Object.keys(owner).map((name) => ownValue(owner, name));
}

/** Runs no getter, which could throw outside a request. */
function ownValue(owner: unknown, name: string): unknown {
  return isInspectable(owner) ? Object.getOwnPropertyDescriptor(owner, name)?.value : undefined;
}

/** Neither may the trap of a proxy run. */
function isInspectable(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !types.isProxy(value);
}
