import type { DataSource, EntityManager } from 'typeorm';
import { upTo } from './database.js';

let count = 0;

/** Makes the manager's transaction the victim of a deadlock, and throws its error. It changes no rows. */
export async function deadlock(manager: EntityManager, admin: DataSource): Promise<void> {
  const [own, others] = [++count * 1_000, count * 1_000 + 1];
  const insert = (...ids: number[]) => `INSERT INTO contested VALUES ${ids.map((id) => `(${id})`).join()}`;
  const other = admin.createQueryRunner();
  await other.startTransaction();
  try {
    // InnoDB rolls back the transaction that has written less.
    await other.query(insert(...upTo(200).map((each) => own + each)));
    await manager.query(insert(own));
    const [victim] = await Promise.allSettled([manager.query(insert(others)), other.query(insert(own))]);
    throw victim.status === 'rejected' ? victim.reason : new Error('There was no deadlock');
  } finally {
    await other.rollbackTransaction();
    await other.release();
  }
}
