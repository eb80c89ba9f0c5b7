import { runInThisContext } from 'node:vm';
import { describe, expect, test } from '@jest/globals';
import { toTemplateSyntax } from './foreign-placeholders.js';
import { FORMATS, KeyTemplate } from './key-template.js';
import { LockKey, lockKey } from './lock-key.js';
import { withDetails } from '../../../../../test/support/assertions/with-details.js';

const UUID = '3f2b8c1e-9d4a-4b7e-a1c0-5e6f7a8b9c0d';
const HEX = '507f1f77bcf86cd799439011';

const fill = (template: string, value: unknown): string => KeyTemplate.parse(template, 'test').fill(() => value).text;

test.each([
  ['k:<id:uuid>', UUID, `k:${UUID}`],
  ['k:<id:uuid>', UUID.toUpperCase(), `k:${UUID}`],
  ['k:<id>', UUID.toUpperCase(), `k:${UUID.toUpperCase()}`],
  ['k:<id?:uuid>', undefined, 'k:'],
  ['K:<email:lower>', 'Änn:B@Example.com', 'K:änn%3Ab@example.com'],
])('%s with %p is %p', (template, value, key) => {
  expect(fill(template, value)).toBe(key);
});

describe.each(Object.entries(FORMATS))('The format :%s', (name, { accepts, toCode }) => {
  test.each([-7, '7', UUID.toUpperCase(), ' Änn '].filter(accepts))(
    'gives %p the same key in a key function',
    (value) => {
      const computed = runInThisContext(toCode(JSON.stringify(value)));
      expect(lockKey`k:${computed}`.text).toBe(fill(`k:<id:${name}>`, value));
    },
  );

  test('is recognized in a placeholder that has braces by mistake', () => {
    expect(toTemplateSyntax(`k:{code:${name}}`, () => 'code')).toMatch(/^k:<code/);
  });
});

test.each([UUID.replaceAll('-', ''), `${UUID}\n`, `{${UUID}}`, 7])(':uuid rejects %p', (value) => {
  expect(() => fill('k:<id:uuid>', value)).toThrow(withDetails('which is not a UUID'));
});

test.each(['ObjectId', 'ObjectID'])(
  'an %s gives the same key as its hex digits, but a JSON imitation is rejected',
  (type) => {
    const id = { _bsontype: type, toHexString: () => HEX };
    expect([fill('k:<id>', id), lockKey`k:${id}`.text]).toEqual([`k:${HEX}`, `k:${HEX}`]);
    expect(() => fill('k:<id>', { _bsontype: type, toHexString: HEX })).toThrow('but must be a string');
  },
);

const DAY = Temporal.PlainDate.from('2027-03-01');

test.each([
  ['a PlainDate', DAY, '2027-03-01'],
  ['a PlainDate of another calendar', DAY.withCalendar('hebrew'), '2027-03-01'],
  ['a PlainYearMonth', DAY.toPlainYearMonth(), '2027-03'],
  ['an Instant', Temporal.Instant.from('2027-03-01T11:00+01:00'), '2027-03-01T10:00:00Z'],
])('%s gives the same key as its ISO text', (_, value, text) => {
  const key = fill('k:<id>', text);
  expect([fill('k:<id>', value), lockKey`k:${value}`.text]).toEqual([key, key]);
});

test.each([
  ['ZonedDateTime', DAY.toZonedDateTime('Europe/Paris'), 'toInstant()'],
  ['PlainDateTime', DAY.toPlainDateTime(), 'toString()'],
  ['PlainYearMonth', DAY.withCalendar('hebrew').toPlainYearMonth(), 'ISO calendar'],
])('a %s that no key takes is rejected with a remedy', (type, value, remedy) => {
  expect(() => fill('k:<id>', value)).toThrow(`is a Temporal.${type},`);
  expect(() => lockKey`k:${value as never}`).toThrow(remedy);
});

test('the label of a plain key drops its ids, but keeps the whole namespace', () => {
  expect(LockKey.of('order:7').within('shop:2').label).toBe('shop:2:order:<>');
  expect(lockKey`v:1:${'ann'}`.within('shop').label).toBe('shop:v:1:<>');
});

test.each(['', ':int', ':uuid', ':lower'])(
  'a huge value of <id%s> is rejected without being escaped, in a short message',
  (type) => {
    expect(() => fill(`k:<id${type}>`, ':'.repeat(1e6))).toThrow(
      withDetails(/^.{1,100}the key is 1000002 bytes.{1,100}$/),
    );
    expect(() => fill(`k:<id${type}>`, ' '.repeat(1e6))).toThrow(/^.{1,300}$/);
  },
);

test('too many keys are rejected without validating those beyond the limit', () => {
  const keys = Array.from({ length: 251 }, (_, index) => `k:${index}`);
  expect(() => LockKey.allOf([...keys, ''])).toThrow('Cannot lock 252 keys');
});

test('the error for an empty list of keys suggests the option "when"', () => {
  expect(() => LockKey.allOf([])).toThrow('set the option "when"');
});
