// Starts a large app, and prints the CPU time of its main thread in ms. With the URL of a Redis, the app has the module
// and its decorators.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { runInThisContext } from 'node:vm';
import { Injectable, Module, type ModuleMetadata, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { CronLocked, Locked, RedisLockModule } from 'nestjs-redis-lock';

const MODULES = 100;
const PROVIDERS_PER_MODULE = 20;
/** The library searches the module cache for ORMs. */
const LOADED_FILES = 10_000;

const [, , url] = process.argv;

/** @param decorators the first is on top */
function decorate({ prototype }: Function, name: string, ...decorators: Function[]) {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  Object.defineProperty(
    prototype,
    name,
    Reflect.decorate(decorators as MethodDecorator[], prototype, name, descriptor),
  );
}

/**
 * A class with ten methods. One in 10 has a lock, and one in 20 a task.
 *
 * @param dependencies up to five
 */
function createProvider(id: number, dependencies: unknown[]) {
  const methods = Array.from({ length: 10 }, (_, at) => `async method${at}(id) {}`).join(' ');
  // Classes from one expression would share their compiled code, which those of an app don't.
  const type = runInThisContext(
    `(class Service${id} { constructor(a, b, c, d, e) { Object.assign(this, { a, b, c, d, e, logger: {} }); } ${methods} })`,
  );
  Reflect.defineMetadata('design:paramtypes', dependencies, type);
  if (url && id % 10 === 0) decorate(type, 'method0', Locked(`key-${id}:<id>`));
  if (id % 20 === 0) decorate(type, 'method1', Cron('0 0 1 1 *'), ...(url ? [CronLocked(`task-${id}`)] : []));
  Injectable()(type);
  return type;
}

function createModule(metadata: ModuleMetadata) {
  class Feature {}
  Module(metadata)(Feature);
  return Feature;
}

const { cache } = createRequire(import.meta.url);
for (let file = 0; file < LOADED_FILES; file++)
  Reflect.set(cache, `/app/node_modules/package-${file % 300}/dist/cjs/folder/file-${file}.js`, { exports: {} });

const features = Array.from({ length: MODULES }, (_, module) => {
  const providers: Type[] = [];
  for (let at = 0; at < PROVIDERS_PER_MODULE; at++)
    providers.push(createProvider(module * PROVIDERS_PER_MODULE + at, providers.slice(-5)));
  return createModule({ providers });
});
const locks = url ? [RedisLockModule.forRoot({ connection: url })] : [];
const root = createModule({ imports: [...features, ScheduleModule.forRoot(), ...locks] });

const before = process.threadCpuUsage();
const app = await NestFactory.createApplicationContext(root, { logger: ['error'] });
const { user, system } = process.threadCpuUsage(before);
process.stdout.write(String((user + system) / 1_000));
await app.close();
