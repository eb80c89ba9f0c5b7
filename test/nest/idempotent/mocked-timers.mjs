// Sends two idempotent requests to its own app, with the timers in the state that `setup` names.
import { get } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { text } from 'node:stream/consumers';
import { mock } from 'node:test';
import timers from 'node:timers/promises';
import { Controller, Get } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { say } from '../../support/processes/say.mjs';

/** @type {{ setup: string, connection: string, prefix: string }} */
const { setup, connection, prefix } = JSON.parse(process.argv[2] ?? '');

function mockTimers() {
  mock.timers.enable({ apis: ['setImmediate'] });
  syncBuiltinESMExports();
}

if (setup === 'timers are mocked before the import') mockTimers();
if (setup === 'Node has no scheduler') Reflect.deleteProperty(timers, 'scheduler');
if (setup === 'Node has no scheduler.yield') Reflect.set(timers.scheduler, 'yield', undefined);
const { IdempotentHandler, RedisLockModule } = await import('nestjs-redis-lock');
if (setup === 'timers are mocked after the import') mockTimers();

class Shop {
  pay() {
    return 'paid';
  }
}
const pay = Object.getOwnPropertyDescriptor(Shop.prototype, 'pay');
Object.defineProperty(
  Shop.prototype,
  'pay',
  Reflect.decorate([Get(), IdempotentHandler('pay')], Shop.prototype, 'pay', pay),
);
Controller()(Shop);
const root = { module: Shop, imports: [RedisLockModule.forRoot({ connection, prefix })], controllers: [Shop] };
const app = await NestFactory.create(root, { logger: false });
await app.listen(0, '127.0.0.1');
const url = await app.getUrl();

const bodies = [];
for (const key of ['a', 'b']) {
  const response = await new Promise((resolve) => get(url, { headers: { 'idempotency-key': key } }, resolve));
  bodies.push(await text(response));
}
say('responded', { bodies });
