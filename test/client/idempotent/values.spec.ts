import { createRequire } from 'node:module';
import { describe, expect, test } from '@jest/globals';
import { Exclude, instanceToPlain } from 'class-transformer';
import * as fc from 'fast-check';
import type { LockWarning } from 'nestjs-redis-lock/core';
import { ChildProcess } from '../../support/processes/child-process.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';

const require = createRequire(import.meta.url);
const [{ Decimal }, { ObjectId }, { DateTime }] = ['decimal.js', 'bson', 'luxon'].map((name) => require(name));
const { Pool, Result, types } = require('pg');
const { Temporal } = globalThis as unknown as { Temporal: Record<string, { from(given: unknown): never }> };

const date = fc.date({ noInvalidDate: true, min: new Date('1800-01-01'), max: new Date('2200-01-01') });
const zone = fc.constantFrom('UTC', 'Europe/Paris', 'Asia/Kathmandu', 'America/St_Johns');
const zoned = fc.tuple(date, zone).map(([at, name]) => Temporal['ZonedDateTime']!.from(`${at.toISOString()}[${name}]`));
const viewOf = (name: string) => zoned.map((each) => Temporal[name]!.from(each));

/** Each value that comes back, and all ways to nest them. JSON has one zero, and leaves unset fields out. */
const { any } = fc.letrec((tie) => ({
  any: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(
      fc.constantFrom(null, true, NaN, Infinity, -Infinity, 'NaN', '~[1,[],[]]'),
      fc.double().filter((each) => !Object.is(each, -0)),
      fc.string({ unit: 'binary' }),
      fc.bigInt(),
      date,
      fc.uint8Array(),
      fc.uint8Array().map((bytes) => Buffer.from(bytes).subarray(1)),
      fc.webUrl({ withQueryParameters: true }).map((text) => new URL(text)),
      zoned,
      ...['Instant', 'PlainDate', 'PlainTime', 'PlainDateTime', 'PlainYearMonth', 'PlainMonthDay'].map(viewOf),
      fc
        .record({ days: fc.nat(), milliseconds: fc.nat(), nanoseconds: fc.nat() })
        .map((each) => Temporal['Duration']!.from(each)),
      fc.tuple(fc.bigInt(), fc.nat(40)).map(([digits, scale]) => new Decimal(`${digits}e-${scale}`)),
      fc.uint8Array({ minLength: 12, maxLength: 12 }).map((bytes) => new ObjectId(Buffer.from(bytes).toString('hex'))),
      fc
        .tuple(fc.nat(), zone, fc.constantFrom('de', 'zh-CN'))
        .map(([seconds, name, locale]) => DateTime.fromSeconds(seconds, { zone: name, locale })),
    ),
    fc.array(fc.option(tie('any'), { nil: undefined }), { maxLength: 4 }),
    fc.dictionary(fc.constantFrom('', '0', 'json', '__proto__', 'a'), tie('any'), { noNullPrototype: true }),
    fc.array(tie('any'), { maxLength: 4 }).map((members) => new Set(members)),
    fc.array(fc.tuple(tie('any'), tie('any')), { maxLength: 4 }).map((entries) => new Map(entries)),
  ),
}));

/** Jest doesn't see into the values of Temporal, and Luxon has caches in its fields. */
function comparable(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { constructor } = Object.getPrototypeOf(value);
  if (Symbol.iterator in value) return [constructor, [...(value as Iterable<unknown>)].map(comparable)];
  if (constructor === Object) return Object.entries(value).map(comparable);
  const details = ['message', 'epochNanoseconds', 'milliseconds', 'nanoseconds', 'zoneName', 'locale'];
  return [constructor, JSON.stringify(value), details.map((name) => Reflect.get(value, name))];
}

describeWithRedis('The repeat of an idempotent call', () => {
  const fixture = LockFixture.use();

  function node() {
    const client = fixture.client();
    const warnings: LockWarning[] = [];
    client.events.on('warning', (warning) => warnings.push(warning));
    const repeatOf = async <T>(value: T, options = {}): Promise<T> => {
      const key = crypto.randomUUID();
      expect(await client.idempotent(key, () => value, options)).toBe(value);
      return client.idempotent<T>(key, () => 'ran again' as T);
    };
    return { client, warnings, repeatOf };
  }

  test('equals the first result, for any nesting of the supported types', async () => {
    const { repeatOf, warnings } = node();
    const isRepeated = async (value: unknown) =>
      expect(comparable(await repeatOf(value, { maxBytes: 1e6 }))).toEqual(comparable(value));
    await fc.assert(fc.asyncProperty(any, isRepeated), { numRuns: 400 });
    expect(warnings).toEqual([]);
  });

  test.each([
    ['a string', String],
    ['a number', Number],
  ])('has each digit of a BigInt whose toJSON gives %s', async (_, convert) => {
    Reflect.set(BigInt.prototype, 'toJSON', function toJSON(this: bigint) {
      return convert(this);
    });
    const repeat = await node()
      .repeatOf([2n ** 64n + 1n])
      .finally(() => Reflect.deleteProperty(BigInt.prototype, 'toJSON'));
    expect(repeat.map(String)).toEqual(['18446744073709551617']);
    expect(typeof repeat[0]).toBe('bigint');
  });

  test("has an error's fields, but not its message, which may hold a password", async () => {
    const repeat = await node().repeatOf(
      Object.assign(new TypeError('redis://app:secret@host'), { ids: new Set([1]) }),
    );
    expect(repeat.ids).toEqual(new Set([1]));
    expect(() => repeat.message).toThrow(expect.objectContaining({ code: 'LOCK_ANSWER_NOT_KEPT' }));
  });

  test('has the value of a getter that returns a new object each time', async () => {
    const { repeatOf, warnings } = node();
    const result = {
      get links() {
        return { ids: new Set([1]) };
      },
      get tags() {
        return new Set(['a']);
      },
    };
    expect([await repeatOf(result), warnings]).toEqual([{ links: { ids: new Set([1]) }, tags: new Set(['a']) }, []]);
  });

  test('has the JSON of an object without a prototype', async () => {
    expect(await node().repeatOf([{ __proto__: null, toJSON: () => 'abc' }])).toEqual(['abc']);
  });

  test('hides the excluded fields of an instance inside a Map', async () => {
    class User {
      id = 1;
      hash = Buffer.from('secret');
    }
    Exclude()(User.prototype, 'hash');
    const { repeatOf, warnings } = node();
    expect([instanceToPlain((await repeatOf(new Map([[1, new User()]]))).get(1)), warnings]).toEqual([{ id: 1 }, []]);
  });

  test("has the public fields of the result of pg's query", async () => {
    const result = Object.assign(new Result('', types), {
      command: 'UPDATE',
      rowCount: 1,
    });
    expect(await node().repeatOf(result)).toMatchObject({ command: 'UPDATE', rowCount: 1, rows: [] });
  });

  test('has the fields of a proxy that throws for unknown ones', async () => {
    const get = (target: object, name: string | symbol): unknown => {
      if (name in target || name === 'then' || name === 'toJSON') return Reflect.get(target, name);
      throw new ReferenceError(String(name));
    };
    const { client } = node();
    await client.idempotent('pay', () => new Proxy({ id: 1 }, { get }));
    expect(await client.idempotent('pay', () => 'ran again')).toEqual({ id: 1 });
  });

  test.each<[string, unknown, RegExp]>([
    ['an instance', new (class Declined {})(), /class Declined.*instanceof fails/],
    ['a subclass of Array', new (class Rows extends Array {})(), /class Rows.*instanceof fails/],
    ['a toJSON', { toJSON: () => '19.90' }, /class Object.*only its JSON/],
    ['a cloned Decimal', new (Decimal.clone())(1), /class Decimal.*only its JSON/],
    ['raw JSON', (JSON as unknown as { rawJSON(text: string): object }).rawJSON('19.90'), /only its JSON/],
  ])('that differs is logged once, at the first call: %s', async (_, value, message) => {
    const { client, warnings } = node();
    for (const key of ['one', 'two']) await client.idempotent(key, () => ({ values: [value, value] }));
    expect(warnings).toEqual([{ code: 'REPEAT_DIFFERS', message: expect.stringMatching(message) }]);
  });

  test('is refused, and nothing reaches Redis, if the result holds a pool', async () => {
    const { repeatOf, warnings } = node();
    const refusal = await rejection(repeatOf(new Map([[1, new Pool({ connectionString: 'postgres://u:secret@db' })]])));
    expect(refusal).toMatchObject({ code: 'LOCK_ANSWER_NOT_KEPT', reason: 'notJson' });
    expect(await fixture.redis.mget(await fixture.redis.keys(`${fixture.prefix}*:answer`))).toEqual(['!notJson']);
    expect(warnings.map(({ code }) => code)).toEqual(['RESULT_NOT_STORABLE']);
  });

  describe('on a node that has never run the work', () => {
    const call = async (role: string) => {
      const given = { url: sharedRedisUrl(), prefix: fixture.prefix, role };
      const child = ChildProcess.start(new URL('package-values.mjs', import.meta.url), given);
      fixture.closeLater(() => child.kill('SIGKILL'));
      return child.waitForEvent('done');
    };

    test("has the classes of that node's packages, whether they're imported or required", async () => {
      await call('first');
      expect(await call('repeat')).toMatchObject({ isSame: Array(6).fill(true) });
    });

    test('gets the JSON of a type that it lacks, and logs that', async () => {
      const { client, warnings } = node();
      await fixture.redis.set(
        `${fixture.redisKey('pay')}:answer`,
        '+["1",[[["node:vm","require",null],[[]]]]]',
        'PX',
        60_000,
      );
      expect(await client.idempotent('pay', () => 'ran again')).toBe('1');
      expect(warnings).toEqual([{ code: 'REPEAT_DIFFERS', message: expect.stringContaining("can't load node:vm") }]);
    });
  });
});
