// A node that runs the manual's top-up, and is killed as soon as that has committed.
import { createLockClient } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { DataSource, EntitySchema } from 'typeorm';

/** @type {{ url: string, prefix: string, databaseUrl: string, recipe: string, schemas: Record<string, any> }} */
const { url, prefix, databaseUrl, recipe, schemas } = JSON.parse(process.argv[2] ?? '{}');

const entities = Object.fromEntries(Object.entries(schemas).map(([name, schema]) => [name, new EntitySchema(schema)]));
const dataSource = await new DataSource({ type: 'mariadb', url: databaseUrl, entities }).initialize();
dataSource.subscribers.push({ afterTransactionCommit: () => void process.kill(process.pid, 'SIGKILL') });

Object.assign(globalThis, { dataSource, ...entities });
const { TopUps } = await import(recipe);
const locks = createLockClient({ connection: url, prefix, ttl: '2s', commandTimeout: '30s', wait: '50s' });
await attachLocks(new TopUps(), locks).add('a', 1, 30);
