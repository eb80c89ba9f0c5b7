// Loads one file, starts the library, and says what it has logged.
import { createRequire } from 'node:module';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { createLockClient, RedisLockModule } from 'nestjs-redis-lock';
import { say } from '../../support/processes/say.mjs';

/** @type {unknown} */
const config = JSON.parse(process.argv[2] ?? '{}');
const { file, watchTransactions } = /** @type {{ file: string, watchTransactions?: boolean }} */ (config);
createRequire(import.meta.url)(file);

/** @type {string[]} */
const warnings = [];
const logger = { log() {}, error() {}, warn: (/** @type {string} */ line) => warnings.push(line) };
const options = /** @type {const} */ ({ store: 'memory', watchTransactions });
class App {}
Module({ imports: [RedisLockModule.forRoot(options)] })(App);
await (await NestFactory.createApplicationContext(App, { logger })).close();
await createLockClient({ ...options, logger }).close();
say('done', { warnings });
