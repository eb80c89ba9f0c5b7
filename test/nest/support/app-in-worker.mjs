// Starts an application in a worker thread, and posts each of its warnings.
import { parentPort } from 'node:worker_threads';
import { NestFactory } from '@nestjs/core';
import { RedisLockModule } from 'nestjs-redis-lock';

const logger = { warn: (/** @type {string} */ message) => parentPort?.postMessage(message) };
await NestFactory.createApplicationContext(RedisLockModule.forRoot({ store: 'memory', logger }), { logger: false });
