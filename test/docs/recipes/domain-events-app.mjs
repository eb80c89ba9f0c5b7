// The Nest module around the blocks of docs/domain-events.md and docs/outbox.md, for the spec and for the process
// that it kills.
import { ClsPluginTransactional } from '@nestjs-cls/transactional';
import { TransactionalAdapterTypeOrm } from '@nestjs-cls/transactional-adapter-typeorm';
import { EventEmitterModule } from '@nestjs/event-emitter';
import { ScheduleModule } from '@nestjs/schedule';
import { ClsModule } from 'nestjs-cls';
import { DataSource } from 'typeorm';

/** @param {DataSource} source */
export function importsFor(source) {
  const providers = [{ provide: DataSource, useValue: source }];
  const adapter = new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource });
  return [
    { module: class Database {}, global: true, providers, exports: [DataSource] },
    ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ adapter })] }),
    EventEmitterModule.forRoot(),
    ScheduleModule.forRoot(),
  ];
}
