// What watching an ORM adds to the CPU time of queries that no lock is involved in: `node bench/transactions.ts`, after
// `npm run setup -- --test-servers --build`. It starts a private MariaDB and PostgreSQL. `--json`: one object as the last line.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { holdLocksUntilCommit, LockService, RedisLockModule } from 'nestjs-redis-lock';
import { DataSource, EntitySchema } from 'typeorm';
import { ORMS } from '../testkit/orms/index.ts';
import { startMariadb, startPostgres } from '../testkit/servers/index.ts';
import { median } from './lib/numbers.ts';

const ROUNDS = 201;
const CALLS = 100;

const Item = new EntitySchema({
  name: 'item',
  columns: { id: { type: 'int', primary: true }, stock: { type: 'int' } },
});

const WORKS: Record<string, (source: DataSource) => Promise<unknown>> = {
  'query()': async (source) => source.query('SELECT stock FROM item WHERE id = 1'),
  'findOneBy()': async (source) => source.manager.findOneBy(Item, { id: 1 }),
  'a transaction with a read and a write': async (source) =>
    source.transaction(async (manager) => {
      await manager.findOneBy(Item, { id: 1 });
      await manager.update(Item, { id: 1 }, { stock: 1 });
    }),
};

/** @returns the CPU time of one call, in µs */
async function cpuOf(work: () => Promise<unknown>) {
  const before = process.cpuUsage();
  for (let call = 0; call < CALLS; call++) await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / CALLS;
}

/** Prints and returns each variant's CPU time relative to that of `plain`. */
async function compare(title: string, variants: Record<string, () => Promise<unknown>>) {
  const all = Object.entries(variants);
  const rounds: Record<string, number>[] = [];
  for (let round = -20; round < ROUNDS; round++) {
    const times: Record<string, number> = {};
    const first = Math.abs(round) % all.length;
    for (const [name, work] of [...all.slice(first), ...all.slice(0, first)]) times[name] = await cpuOf(work);
    if (round >= 0) rounds.push(times);
  }
  const ratioOf = (name: string) => median(rounds.map((times) => Number(times[name]) / Number(times.plain)));
  const ratios = Object.fromEntries(all.slice(1).map(([name]) => [name, ratioOf(name)]));
  const texts = Object.entries(ratios).map(([name, ratio]) => `${name} ${ratio.toFixed(3)}`);
  const plainUs = median(rounds.map(({ plain }) => Number(plain))).toFixed(0);
  process.stdout.write(`${title}: ${plainUs} µs; relative to that: ${texts.join(', ')}\n`);
  return ratios;
}

await using mariadb = await startMariadb();
await using postgres = await startPostgres();
const open = async () => new DataSource({ type: 'mariadb', url: mariadb.url, entities: [Item] }).initialize();
// The second plain one shows the noise.
const sources = { plain: await open(), control: await open(), watched: await open(), holding: await open() };
holdLocksUntilCommit(sources.holding);
// The module watches every client through its prototype's method, so the plain ones keep the original.
for (const source of [sources.plain, sources.control]) source.createQueryRunner = source.createQueryRunner.bind(source);
const [prisma, drizzle] = [await ORMS['Prisma 7'](postgres.url), await ORMS.Drizzle(postgres.url)];
const others = [
  { name: 'Prisma', orm: prisma, unwatched: prisma.client.$transaction.bind(prisma.client) },
  { name: 'Drizzle', orm: drizzle, unwatched: drizzle.client.transaction.bind(drizzle.client) },
];
const app = await NestFactory.createApplicationContext(
  {
    module: class App {},
    imports: [RedisLockModule.forRoot({ store: 'memory' })],
    providers: [
      { provide: DataSource, useValue: sources.watched },
      ...others.map(({ name, orm }) => ({ provide: name, useValue: orm.client })),
    ],
  },
  { logger: false },
);
try {
  await sources.plain.synchronize();
  await sources.plain.manager.insert(Item, { id: 1, stock: 1 });
  await drizzle.client.execute(
    'CREATE TABLE invoice (id serial, number int); CREATE TABLE payment (id serial, name text)',
  );
  // As in any application that locks, Node tracks async contexts from here on.
  await app.get(LockService).run('warm-up', () => undefined);
  const report: Record<string, Record<string, number>> = {};
  for (const [title, work] of Object.entries(WORKS)) {
    const variants = Object.entries(sources).map(([name, source]) => [name, async () => work(source)]);
    report[title] = await compare(title, Object.fromEntries(variants));
  }
  for (const { name, orm, unwatched } of others) {
    const work = async (tx: unknown) => [await orm.countInvoices(tx), await orm.pay(tx, 'paid')];
    const plain = async () => unwatched(work);
    const title = `such a transaction with ${name}`;
    report[title] = await compare(title, { plain, control: plain, watched: async () => orm.transaction(work) });
  }
  if (process.argv.includes('--json')) process.stdout.write(`${JSON.stringify(report)}\n`);
} finally {
  await app.close();
  await Promise.all(Object.values(sources).map(async (source) => source.destroy()));
  await Promise.all(others.map(async ({ orm }) => orm.close()));
}
