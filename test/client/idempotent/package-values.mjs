// Makes one idempotent call, and reports which values of its result have the classes of this process.
import { createRequire } from 'node:module';
import { createLockClient } from 'nestjs-redis-lock/core';
import { say } from '../../support/processes/say.mjs';

const { url, prefix, role } = JSON.parse(process.argv[2] ?? '{}');
const require = createRequire(import.meta.url);

/** @param {(name: string) => any} load */
async function valuesBy(load) {
  const [{ Decimal }, { ObjectId }, { DateTime }] = await Promise.all(
    ['decimal.js', 'bson', 'luxon'].map((name) => load(name)),
  );
  return [new Decimal('19.90'), new ObjectId('507f1f77bcf86cd799439011'), DateTime.fromMillis(0)];
}

const values = [...(await valuesBy(require)), ...(await valuesBy((name) => import(name)))];
const locks = createLockClient({ connection: url, prefix });
const result = await locks.idempotent('pay', () => (role === 'first' ? values : []));
say('done', {
  isSame: values.map((value, at) => result[at]?.constructor === value.constructor && value.equals(result[at])),
});
await locks.close();
