import { expect, test } from '@jest/globals';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import * as fc from 'fast-check';
import { LockTransactionError } from 'nestjs-redis-lock';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { runs, timeoutOf, violation } from '../../support/assertions/property.js';
import { DatabaseFixture, pay, upTo } from './database.js';
import { execute, mayBeRefused, programs, SpacedRows } from './nesting.js';
import { unreleased } from './openers.js';

/** Three requests on two nodes run each program at once, with the same idempotency keys. */
export function testRandomPrograms(cases: number, holdsLocks: boolean): void {
  const fixture = NestFixture.use();
  const database = DatabaseFixture.use(fixture);

  test(
    'no update is lost, idempotent work commits once, no awaited effect follows a stale read, and nothing else is refused',
    async () => {
      const parts = { holdsLocks, source: { poolSize: 60 }, lock: { wait: '8s' } } as const;
      const node = async () => database.node({ ...parts, imports: [EventEmitterModule.forRoot()] });
      const [one, other] = [await node(), await node()];
      const unwatched = await database.hiddenSource(parts.source);
      const seen = { cases: 0, neverRefused: 0, invoices: 0, payments: 0 };
      const property = fc.property(programs(holdsLocks), async (program) => {
        await database.clear();
        const rows = await SpacedRows.create(database.admin);
        const keys = new Set<string>();
        const name = `case${seen.cases++}`;
        const errors = await Promise.all(
          [one, one, other].map(async ({ app, source, locks }) =>
            execute(program, { source, unwatched, rows, events: app.get(EventEmitter2) }, locks, name, keys),
          ),
        );
        const locked = (await one.locks.list()).locks.map(({ key }) => key);
        for (const runner of unreleased.splice(0)) await runner.release();
        // A retry pays for whatever was rolled back or refused, and for nothing else.
        for (const key of keys) await one.locks.idempotent(key, async () => pay(one.source.manager, key));
        const numbers = (await database.numbers()).filter(Boolean);
        const payments = (await database.payments()).filter(Boolean);
        const excused = mayBeRefused(program);
        const unexpected = errors.flat().filter((error) => !excused || !(error instanceof LockTransactionError));
        expect({ numbers, payments, locked, staleEffects: rows.staleEffects, errors: unexpected.map(String) }).toEqual({
          numbers: upTo(numbers.length),
          payments: [...keys].sort(),
          locked: [],
          staleEffects: [],
          errors: [],
        });
        seen.neverRefused += Number(!excused);
        seen.invoices += numbers.length;
        seen.payments += payments.length;
      });
      expect(await violation(property, runs(cases))).toBeUndefined();
      expect(Object.values(seen)).not.toContain(0);
    },
    timeoutOf(cases),
  );
}
