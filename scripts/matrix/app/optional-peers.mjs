// Uses the entry points for TypeORM and OpenTelemetry, with a database in memory.
import assert from 'node:assert';
import api from '@opentelemetry/api';
import { createLockClient } from 'nestjs-redis-lock/core';
import { openTelemetry } from 'nestjs-redis-lock/otel';
import { fencedUpdate, holdLocksUntilCommit } from 'nestjs-redis-lock/typeorm';
import { DataSource, EntitySchema } from 'typeorm';

/** @type {unknown[]} */
const warnings = [];
console.warn = (message) => warnings.push(message);

/** @type {string[]} */
const spans = [];
const tracer = api.trace.getTracer('app');
const startSpan = tracer.startSpan.bind(tracer);
tracer.startSpan = (/** @type {Parameters<typeof startSpan>} */ ...args) => {
  spans.push(args[0]);
  return startSpan(...args);
};
const telemetry = openTelemetry({ tracerProvider: { getTracer: () => tracer } });
const locks = createLockClient({ connection: process.env.REDIS_URL ?? '', telemetry, logger: console });

/** @type {EntitySchema<{ id: number, left: number, fence: number | null }>} */
const Stock = new EntitySchema({
  name: 'stock',
  columns: { id: { type: Number, primary: true }, left: { type: Number }, fence: { type: 'bigint', nullable: true } },
});
const source = holdLocksUntilCommit(new DataSource({ type: 'sqljs', entities: [Stock], synchronize: true }));
await source.initialize();
await source.manager.insert(Stock, { id: 1, left: 5 });

await source.transaction(async (manager) => {
  await locks.run('stock:1', (lock) => fencedUpdate(manager, Stock, { id: 1 }, { left: 4 }, lock));
  assert.strictEqual(await locks.isLocked('stock:1'), true);
});
assert.strictEqual(await locks.isLocked('stock:1'), false);
await assert.rejects(fencedUpdate(source.manager, Stock, { id: 1 }, { left: 9 }, 1), { name: 'FencedError' });
assert.strictEqual((await source.manager.findOneByOrFail(Stock, { id: 1 })).left, 4);
assert.notDeepStrictEqual(spans, []);
assert.deepStrictEqual(warnings, []);
await Promise.all([source.destroy(), locks.close()]);
