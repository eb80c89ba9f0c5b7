import type { ModuleMetadata } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { Idempotent, Locked, LockService, type RedisLockModuleOptions } from 'nestjs-redis-lock';
import { ORMS } from '../../../testkit/orms/index.mjs';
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
class Service {
  @Locked('invoice')
  async locked(...[work]: Args): Promise<unknown> {
    return work();
  }

  @Locked('invoice', { mode: 'read' })
  async reading(...[work]: Args): Promise<unknown> {
    return work();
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

/** Starts applications that provide a client of one ORM, and set up nothing else. */
export class OrmFixture {
  constructor(
    readonly nest: NestFixture,
    readonly name: OrmName,
    readonly tables: Tables,
  ) {}

  async open(): Promise<Orm> {
    const orm = await ORMS[this.name](this.tables.url);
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
    return { orm, service, addInvoice, locks: app.get(LockService), events: app.get(EventEmitter2) };
  }

  /** The codes of the warnings in the log. */
  warned(): (string | undefined)[] {
    return this.nest.logs.of('warn').map((line) => /^\[(\w+)]/.exec(line)?.[1]);
  }
}

export type Node = Awaited<ReturnType<OrmFixture['node']>>;
