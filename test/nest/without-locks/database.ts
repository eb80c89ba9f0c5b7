import { Controller, Get, Inject } from '@nestjs/common';
import { AbstractLogger, DataSource, EntitySchema } from 'typeorm';

export const Note = new EntitySchema<{ id: number; text: string }>({
  name: 'note',
  columns: { id: { type: 'int', primary: true }, text: { type: 'varchar' } },
});

/** Records each statement with its parameters. */
export class SqlLog extends AbstractLogger {
  readonly statements: string[] = [];

  override logQuery(query: string, parameters?: unknown[]): void {
    this.statements.push(`${query} ${JSON.stringify(parameters)}`);
  }

  protected writeLog(): void {}
}

/** Each route is named after its method. */
@Controller('notes')
export class Notes {
  constructor(@Inject(DataSource) private readonly source: DataSource) {}

  @Get('repository')
  async repository(): Promise<unknown> {
    const notes = this.source.getRepository(Note);
    await notes.save({ id: 1, text: 'new' });
    await notes.save({ ...(await notes.findOneByOrFail({ id: 1 })), text: 'changed' });
    return notes.createQueryBuilder().getMany();
  }

  @Get('nested')
  async nested(): Promise<unknown> {
    return this.source.transaction('SERIALIZABLE', async (manager) => {
      await manager.insert(Note, { id: 2, text: 'outer' });
      await manager.transaction(async (inner) => inner.insert(Note, { id: 2, text: 'twice' })).catch(() => undefined);
      return manager.find(Note);
    });
  }

  @Get('rolledBack')
  async rolledBack(): Promise<void> {
    await this.source.manager.transaction(async (manager) => {
      await manager.delete(Note, 1);
      throw new Error('undone');
    });
  }

  @Get('byHand')
  async byHand(): Promise<unknown> {
    const runner = this.source.createQueryRunner();
    await runner.startTransaction();
    await runner.manager.update(Note, 1, { text: 'by hand' });
    await runner.commitTransaction();
    await runner.release();
    return this.source.query('SELECT text FROM note ORDER BY id');
  }
}
