import { AsyncLocalStorage } from 'node:async_hooks';
import type { ModuleMetadata } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { Idempotent, Locked, LockService, type RedisLockModuleOptions } from 'nestjs-redis-lock';
import { defer, type Observable } from 'rxjs';
import { ORMS } from '../../../testkit/orms/index.ts';
import type { NestFixture } from '../../nest/support/nest-fixture.js';
import { Declined } from '../support/openers.js';

export type OrmName = keyof typeof ORMS;
export type Orm = Awaited<ReturnType<(typeof ORMS)[OrmName]>>;
type Args = [work: () => unknown, handed?: unknown];

/** A database that the test reads without the ORM. */
export interface Tables {
  readonly url: string;
  numbers(): Promise<number[]>;
  payments(): Promise<string[]>;
}

/** Each method can be handed something after its work. */
export class Service {
  @Locked('invoice')
  async locked(...[work]: Args): Promise<unknown> {
    return work();
  }

  @Locked('invoice', { mode: 'read' })
  async reading(...[work]: Args): Promise<unknown> {
    return work();
  }

  @Locked('invoice', { returns: 'observable' })
  observed(...[work]: Args): Observable<unknown> {
    return defer(async () => work());
  }

  @Idempotent('payment')
  async once(...[work]: Args): Promise<void> {
    await work();
  }

  @Idempotent('charge', { watchTransactions: false })
  async charge(...[work]: Args): Promise<void> {
    await work();
  }
}

export function decline(): never {
  throw new Declined();
}

/** Runs work in a transaction without a callback, as the ORMs' manuals do. */
export async function byHand<T>(orm: Orm, work: (tx: unknown) => Promise<T>): Promise<T> {
  const { tx, commit, rollBack } = await orm.begin!();
  try {
    const result = await work(tx);
    await commit();
    return result;
  } catch (error) {
    await rollBack();
    throw error;
  }
}

/** Runs a function outside the caller's async context, as a queue or another request would. */
export const elsewhere = AsyncLocalStorage.snapshot();

/** Starts applications that provide a client of one ORM, and set up nothing else. */
export class OrmFixture {
  constructor(
    readonly nest: NestFixture,
    readonly name: OrmName,
    readonly tables: Tables,
  ) {}

  /** @param namesLevel whether its transactions on MySQL ask for `READ COMMITTED`. */
  async open(namesLevel = true): Promise<Orm> {
    const connect: (url: string, namesLevel: boolean) => Promise<Orm> = ORMS[this.name];
    const orm = await connect(this.tables.url, namesLevel);
    this.nest.closeLater(async () => orm.close());
    return orm;
  }

  /** The parts of a module with that client. */
  partsWith({ client }: Orm) {
    const providers = [Service, { provide: 'DATABASE', useValue: client as unknown }];
    return { providers, imports: [EventEmitterModule.forRoot()] } satisfies ModuleMetadata;
  }

  async node(lock: Partial<RedisLockModuleOptions> = {}, given?: Orm) {
    const orm = given ?? (await this.open());
    const app = await this.nest.module({ ...this.partsWith(orm), lock: { wait: '50s', ...lock } });
    const service = app.get(Service);
    const addInvoice = async (tx: unknown) =>
      service.locked(async () => orm.addInvoice(tx, (await orm.countInvoices(tx)) + 1));
    return { app, orm, service, addInvoice, locks: app.get(LockService), events: app.get(EventEmitter2) };
  }

  /** The codes of the warnings in the log. */
  warned(): (string | undefined)[] {
    return this.nest.logs.of('warn').map((line) => /^\[(\w+)]/.exec(line)?.[1]);
  }
}

export type Node = Awaited<ReturnType<OrmFixture['node']>>;
