import { describe, expect, jest, test } from '@jest/globals';
import { holdLocks } from 'nestjs-redis-lock/core';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { Transaction } from '../holding/transaction.js';
import { watchReads } from './mikro-orm-entities.js';

describe("A read of MikroORM's", () => {
  const fixture = MemoryFixture.use();

  class Manager {
    /** Returns an entity from before all locks. */
    async findOne(): Promise<object> {
      return { __helper: { __originalEntityData: {} } };
    }
  }

  /** How many kept locks the library looks at, while one transaction locks and reads this many rows. */
  async function visitsFor(rows: number): Promise<number> {
    const { client } = fixture.client();
    const scopes = Reflect.get(Transaction.prototype, 'scopes');
    let visits = 0;
    const spy = jest.spyOn(Transaction.prototype, 'scopes').mockImplementation(function* (this: Transaction) {
      for (const scope of scopes.call(this)) {
        visits++;
        yield scope;
      }
    });
    await holdLocks(async () => {
      for (let row = 0; row < rows; row++) await client.run(`row:${row}`, async () => new Manager().findOne());
    });
    spy.mockRestore();
    return visits;
  }

  test('costs the same however many locks its transaction keeps', async () => {
    watchReads(Manager.prototype);
    const [few, many] = [await visitsFor(20), await visitsFor(80)];
    expect(fixture.warnings[0]).toContain('[STALE_ENTITY]');
    expect(many).toBeLessThan(5 * few);
  });
});
