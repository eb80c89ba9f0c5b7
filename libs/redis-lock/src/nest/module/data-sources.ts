import { types } from 'node:util';
import { DiscoveryService, type ModulesContainer } from '@nestjs/core';
import { watchDataSource } from '../../client/transactions/data-source.js';
import type { DataSourceLike } from '../../client/transactions/typeorm-shapes.js';

/** How TypeORM itself recognizes its classes across copies of the package. */
const DATA_SOURCE = Symbol.for('DataSource');

/** Watches the TypeORM data sources that the application's providers have by now. */
export function watchDataSources(modules: ModulesContainer): void {
  for (const wrapper of providersOf(modules)) watchIn(wrapper.instance);
}

/**
 * Does the same as each provider is created, because a test that only compiles its module runs no hooks. Without Nest's
 * undocumented `settlementSignal`, watching begins with `init()`.
 */
export function watchDataSourcesEarly(modules: ModulesContainer): void {
  for (const wrapper of providersOf(modules)) {
    void wrapper.settlementSignal?.asPromise?.().then(() => watchIn(wrapper.instance));
  }
}

/** Whether this version of Nest has what {@link watchDataSourcesEarly} needs. */
export function canWatchEarly(modules: ModulesContainer): boolean {
  return providersOf(modules).some(({ settlementSignal }) => typeof settlementSignal?.asPromise === 'function');
}

function providersOf(modules: ModulesContainer): ReturnType<DiscoveryService['getProviders']> {
  return new DiscoveryService(modules).getProviders();
}

/** A provider may be the data source, or a manager, repository or service that refers to it. */
function watchIn(provider: unknown): void {
  const candidates = [provider, ...valuesOf(provider), ...valuesOf(ownValue(provider, 'manager'))];
  for (const candidate of candidates) if (isDataSource(candidate)) watchDataSource(candidate);
}

function isDataSource(value: unknown): value is DataSourceLike {
  return ownValue(value, '@instanceof') === DATA_SOURCE;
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
