// Re-entry relies on V8's async stack traces. This fails if a new Node or a peer hides an await from them. It must stay
// among the quick specs in test/nest, which `npm run test:newest` runs.
import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { CommandBus, CommandHandler, CqrsModule } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { context } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { TracerProvider } from '@opentelemetry/sdk-trace';
import { drizzle } from 'drizzle-orm/mysql2';
import { createPool } from 'mysql2/promise';
import { currentLock, Locked } from 'nestjs-redis-lock';
import { openTelemetry } from 'nestjs-redis-lock/otel';
import { defer, lastValueFrom } from 'rxjs';
import * as typeormTransactional from 'typeorm-transactional';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithMariadb, describeWithRedis } from '../../support/servers/redis.js';
import * as cls from '../../transactions/support/cls.js';
import { DatabaseFixture } from '../../transactions/support/database.js';
import { locksOf, NestFixture, type ModuleSetup } from '../support/nest-fixture.js';

type Call = () => Promise<unknown>;
type Between = (call: Call) => Promise<unknown>;

class Run {
  constructor(readonly call: Call) {}
}

@Injectable()
class Orders {
  @Locked('order')
  async outer(work: Call): Promise<unknown> {
    return work();
  }

  @Locked('order')
  async *steps(work: Call): AsyncGenerator {
    yield await work();
  }

  @Locked('order')
  @typeormTransactional.Transactional()
  async aboveTransaction(work: Call): Promise<unknown> {
    return work();
  }

  @OnEvent('run', { suppressErrors: false })
  async listen(call: Call): Promise<unknown> {
    return call();
  }

  @cls.Transactional()
  async inTransaction(call: Call): Promise<unknown> {
    return call();
  }
}

@CommandHandler(Run)
class RunHandler {
  async execute({ call }: Run): Promise<unknown> {
    return call();
  }
}

async function drain(items: AsyncIterable<unknown>): Promise<unknown[]> {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

async function descend(levels: number, call: Call): Promise<void> {
  await (levels === 0 ? call() : descend(levels - 1, call));
}

const FORMS: Record<string, Between> = {
  await: async (call) => void (await call()),
  'return from an async function': async (call) => call(),
  'return from a plain function': (call) => call(),
  'then, catch and finally': (call) =>
    Promise.resolve()
      .then(call)
      .catch((error: Error) => Promise.reject(error))
      .finally(() => undefined),
  'Promise.all': async (call) => Promise.all([call(), Promise.resolve()]),
  'Promise.allSettled': async (call) => Promise.allSettled([call()]),
  'Promise.any': async (call) => Promise.any([call(), Promise.reject(new Error('Declined'))]),
  'Promise.race': async (call) => Promise.race([call(), new Promise(() => undefined)]),
  'an async generator': async (call) =>
    drain(
      (async function* () {
        yield await call();
      })(),
    ),
  '300 async functions': async (call) => descend(300, call),
};

describeWithRedis('A nested call re-enters the lock', () => {
  const fixture = NestFixture.use();

  const start = async (setup: ModuleSetup = {}) => {
    const app = await fixture.module({ ...setup, providers: [Orders, ...(setup.providers ?? [])] });
    const [orders, locks] = [app.get(Orders), locksOf(app)];
    /** How many of the calls that the holder made through `between` got its lock. Fails if one is refused. */
    const entries = async (between: Between, holder: Between = (work) => orders.outer(work)): Promise<number> => {
      let entered = 0;
      await holder(async () => {
        const { fencingToken } = currentLock('order');
        await between(async () => locks.run('order', (lock) => lock.fencingToken === fencingToken && entered++, ONCE));
      });
      return entered;
    };
    return { app, orders, locks, entries };
  };
  const ONCE = { wait: 0 };
  const directly: Between = async (call) => call();

  test.each(Object.entries(FORMS))('through %s', async (_, between) => {
    expect(await (await start()).entries(between)).toBe(1);
  });

  test('but not through RxJS, which proves that these tests can fail', async () => {
    const { entries } = await start();
    expect(await rejection(entries(async (call) => lastValueFrom(defer(call))))).toMatchObject({ code: 'LOCK_BUSY' });
  });

  test('of a locked generator, of a list of keys, and of a shared run', async () => {
    const { orders, locks, entries } = await start();
    expect(await entries(directly, async (work) => drain(orders.steps(work)))).toBe(1);
    expect(await entries(directly, async (work) => locks.run(['order', 'stock'], work))).toBe(1);
    expect(await entries(directly, async (work) => locks.run('order', work, { coalesce: 'running' }))).toBe(1);
  });

  test('through a CQRS command', async () => {
    const { app, entries } = await start({ imports: [CqrsModule.forRoot()], providers: [RunHandler] });
    expect(await entries(async (call) => app.get(CommandBus).execute(new Run(call)))).toBe(1);
  });

  test('through emitAsync', async () => {
    const { app, entries } = await start({ imports: [EventEmitterModule.forRoot()] });
    expect(await entries(async (call) => app.get(EventEmitter2).emitAsync('run', call))).toBe(1);
  });

  test('through a span of OpenTelemetry, and the span of the lock', async () => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
    fixture.closeLater(() => context.disable());
    const tracerProvider = new TracerProvider();
    const { entries } = await start({ lock: { telemetry: openTelemetry({ tracerProvider }) } });
    expect(await entries(async (call) => tracerProvider.getTracer('shop').startActiveSpan('pay', call))).toBe(1);
  });

  test('through a context of nestjs-cls', async () => {
    const { entries } = await start({ imports: [cls.ClsModule.forRoot()] });
    expect(await entries(async (call) => cls.ClsServiceManager.getClsService().run(call))).toBe(1);
  });

  describeWithMariadb('through a transaction', () => {
    const database = DatabaseFixture.use(fixture);

    const newDrizzle = () => {
      const pool = createPool(database.url);
      fixture.closeLater(async () => pool.end());
      return drizzle(pool);
    };

    test('of TypeORM', async () => {
      const [source, { entries }] = [await database.source(), await start()];
      expect(await entries(async (call) => source.transaction(call))).toBe(1);
    });

    test('of Drizzle', async () => {
      const [orm, { entries }] = [newDrizzle(), await start()];
      expect(await entries(async (call) => orm.transaction(call))).toBe(1);
    });

    test.each(['TypeORM', 'Drizzle'])('of @nestjs-cls/transactional on %s', async (name) => {
      const [useValue, adapter] =
        name === 'TypeORM'
          ? [await database.source(), new cls.TransactionalAdapterTypeOrm({ dataSourceToken: 'ORM' })]
          : [newDrizzle(), new cls.TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'ORM' })];
      const orm = { module: class Orm {}, global: true, providers: [{ provide: 'ORM', useValue }], exports: ['ORM'] };
      const plugins = [new cls.ClsPluginTransactional({ adapter })];
      const { orders, entries } = await start({ imports: [orm, cls.ClsModule.forRoot({ plugins })] });
      expect(await entries(async (call) => orders.inTransaction(call))).toBe(1);
    });

    test('of typeorm-transactional, directly below @Locked', async () => {
      typeormTransactional.initializeTransactionalContext();
      typeormTransactional.addTransactionalDataSource(await database.source());
      const { orders, entries } = await start();
      expect(await entries(directly, async (work) => orders.aboveTransaction(work))).toBe(1);
    });
  });
});
