// A node that pays order 7 through the outbox. If it has the relay, its courier never answers.
import { NestFactory } from '@nestjs/core';
import { RedisLockModule } from 'nestjs-redis-lock';
import { DataSource } from 'typeorm';
import { say } from '../../support/processes/say.mjs';
import { importsFor } from './domain-events-app.mjs';

/** @type {{ url: string, prefix: string, database: string, blocks: string, hasRelay: boolean }} */
const { url, prefix, database, blocks, hasRelay } = JSON.parse(process.argv[2] ?? '{}');
const { Courier, Order, Shipping } = await import(`${blocks}/shipping.js`);
const { Orders, OutboxEvent, OutboxRelay } = await import(`${blocks}/outbox.js`);

const source = await new DataSource({ type: 'mariadb', url: database, entities: [Order, OutboxEvent] }).initialize();
/** @param {number} _ @param {string} key */
const book = async (_, key) => new Promise(() => say('booked', { key }));
const app = await NestFactory.createApplicationContext(
  {
    module: class App {},
    imports: [RedisLockModule.forRoot({ connection: url, prefix, ttl: '3s' }), ...importsFor(source)],
    providers: [Orders, Shipping, { provide: Courier, useValue: { book } }, ...(hasRelay ? [OutboxRelay] : [])],
  },
  { logger: false },
);
await app.get(Orders).pay(7);
say('paid');
