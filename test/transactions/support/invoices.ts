import { Injectable } from '@nestjs/common';
import { Locked, type LockTransactionError } from 'nestjs-redis-lock';
import type { EntityManager } from 'typeorm';
import { addInvoice, nextNumber } from './database.js';

@Injectable()
export class Invoices {
  @Locked('invoice')
  async add(manager: EntityManager): Promise<void> {
    await addInvoice(manager);
  }

  @Locked('invoice')
  async send(manager: EntityManager, ...statements: string[]): Promise<void> {
    for (const sql of statements) await manager.query(sql);
  }

  @Locked('invoice')
  async beforeInsert({ manager, entity }: { manager: EntityManager; entity: { number: number } }): Promise<void> {
    entity.number = await nextNumber(manager);
  }
}

export const EARLIER_READ = 'SELECT * FROM payment';
export const READ = 'SELECT * FROM invoice';
export const WRITE = 'UPDATE invoice SET number = 1';

/** `committed`, or the reason of the transaction's refusal. */
export async function outcomeOf(transaction: Promise<unknown>): Promise<string> {
  return transaction.then(
    () => 'committed',
    (error: LockTransactionError) => error.reason ?? String(error),
  );
}

export const STALE_READ = { code: 'LOCK_TRANSACTION', reason: 'staleRead', key: 'invoice', httpStatus: 500 };
