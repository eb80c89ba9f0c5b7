import { afterAll, beforeAll, beforeEach } from '@jest/globals';
import type { ModuleMetadata, Provider } from '@nestjs/common';
import { holdLocksUntilCommit, LockService, type RedisLockModuleOptions } from 'nestjs-redis-lock';
import { DataSource, EntitySchema, type DataSourceOptions, type EntityManager } from 'typeorm';
import { startPostgres } from '../../../testkit/servers/index.ts';
import type { NestFixture } from '../../nest/support/nest-fixture.js';
import { emptyDatabase, type TestDatabase } from '../../support/servers/mariadb.js';

/** No unique index, so only a lock keeps two invoices from getting one number. */
export const Invoice = new EntitySchema<{ id: number; number: number }>({
  name: 'invoice',
  columns: { id: { type: 'int', primary: true, generated: true }, number: { type: 'int' } },
});

export const Payment = new EntitySchema<{ id: number; name: string }>({
  name: 'payment',
  columns: { id: { type: 'int', primary: true, generated: true }, name: { type: 'varchar' } },
});

export async function nextNumber(manager: EntityManager): Promise<number> {
  const [row] = await manager.query<{ last: number | null }[]>('SELECT MAX(number) AS last FROM invoice');
  return (row?.last ?? 0) + 1;
}

export async function addInvoice(manager: EntityManager): Promise<void> {
  await manager.query(`INSERT INTO invoice (number) VALUES (${await nextNumber(manager)})`);
}

export async function pay(manager: EntityManager, name: string): Promise<string> {
  await manager.query(`INSERT INTO payment (name) VALUES ('${name}')`);
  return name;
}

export function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}

const unpatched: unknown = Reflect.get(DataSource.prototype, 'createQueryRunner');

/** Hides a data source from the library's patch of TypeORM, as a bundle does. It's watched only if a provider has it. */
export function asInBundle(source: DataSource): DataSource {
  return Object.assign(source, { createQueryRunner: unpatched });
}

export interface NodeParts {
  holdsLocks?: boolean;
  imports?: ModuleMetadata['imports'];
  providers?: Provider[];
  lock?: Partial<RedisLockModuleOptions>;
  source?: Partial<DataSourceOptions>;
}

/** A private database with empty tables for each test, and applications that use it. */
export class DatabaseFixture {
  url!: string;
  /** Unknown to every application. It sees what is committed. */
  admin!: DataSource;

  private constructor(
    private readonly nest: NestFixture,
    private readonly type: 'mariadb' | 'postgres',
  ) {}

  static use(nest: NestFixture, type: 'mariadb' | 'postgres' = 'mariadb'): DatabaseFixture {
    const fixture = new DatabaseFixture(nest, type);
    let server: TestDatabase;
    beforeAll(async () => {
      server = await (type === 'mariadb' ? emptyDatabase() : startPostgres());
      fixture.url = server.url;
      fixture.admin = await asInBundle(fixture.create({ synchronize: true })).initialize();
      await fixture.admin.query('CREATE TABLE contested (id int PRIMARY KEY)');
    }, 120_000);
    beforeEach(async () => fixture.clear());
    afterAll(async () => {
      await fixture.admin?.destroy();
      await server?.stop();
    });
    return fixture;
  }

  async clear(): Promise<void> {
    for (const table of ['invoice', 'payment']) await this.admin.query(`DELETE FROM ${table}`);
  }

  create(options: Partial<DataSourceOptions> = {}): DataSource {
    return new DataSource({ type: this.type, url: this.url, entities: [Invoice, Payment], ...options } as never);
  }

  /** A data source that ends with the test. */
  async source(options?: Partial<DataSourceOptions>): Promise<DataSource> {
    return this.open(this.create(options));
  }

  /** Like {@link source}, but no application finds it on its own. */
  async hiddenSource(options?: Partial<DataSourceOptions>): Promise<DataSource> {
    return this.open(asInBundle(this.create(options)));
  }

  private async open(source: DataSource): Promise<DataSource> {
    await source.initialize();
    this.nest.closeLater(async () => source.destroy());
    return source;
  }

  /** An application with a data source of its own. */
  async node({ holdsLocks = false, imports = [], providers = [], lock, source: options }: NodeParts = {}) {
    const source = await this.source(options);
    if (holdsLocks) holdLocksUntilCommit(source);
    const app = await this.nest.module({
      imports,
      providers: [...providers, { provide: DataSource, useValue: source }],
      lock: { wait: '50s', ...lock },
    });
    return { app, source, locks: app.get(LockService) };
  }

  async numbers(): Promise<number[]> {
    return (await this.admin.manager.find(Invoice, { order: { number: 'ASC' } })).map(({ number }) => number);
  }

  async payments(): Promise<string[]> {
    return (await this.admin.manager.find(Payment)).map(({ name }) => name).sort();
  }

  /** The codes of the warnings in the log. */
  warned(): (string | undefined)[] {
    return this.nest.logs.of('warn').map((line) => /^\[(\w+)]/.exec(line)?.[1]);
  }
}
