import { describe, expect, test } from '@jest/globals';
import { KeyTemplate } from './key-template.js';
import { LockArgumentError } from '../../shared/lock.errors.js';

const where = '@Locked on OrderService.buy';
const fill = (source: string, values: Record<string, unknown>): string =>
  KeyTemplate.parse(source, where).fill((root) => values[root]).text;

describe('KeyTemplate', () => {
  test('fills placeholders: a parameter, properties below it, a position', () => {
    const values = { userId: 7, user: { profile: { id: 8 } }, 0: { id: 9 } };
    expect(fill('order:<userId>:<user.profile.id>:<0.id>', values)).toBe('order:7:8:9');
  });

  test('<< is a literal <', () => {
    expect(fill('a<<b:<id>', { id: 1 })).toBe('a<b:1');
    expect(fill('a<<b', {})).toBe('a<b');
  });

  test.each([
    '<id',
    'order:<',
    'order:<>',
    'order:<id>:<',
    '<a..b>',
    '<a b>',
    '<.id>',
    '<id:float>',
    '<id:int:int>',
    '<id:int?>',
    '<id??>',
    '<?>',
    '<user?.id>',
    '<a><b>',
    '',
  ])('rejects %p when it is parsed', (source) => {
    expect(() => KeyTemplate.parse(source, where)).toThrow(LockArgumentError);
  });

  test('names the placeholder, the method and the value if the value is invalid', () => {
    const broken = (): string => fill('order:<user.idd>', { user: { id: 1 } });
    expect(broken).toThrow(/@Locked on OrderService\.buy: placeholder <user\.idd>.*undefined/);
    expect(() => fill('order:<user.id>', { user: undefined })).toThrow('<user.id>');
    expect(() => fill('order:<user>', { user: { id: 1 } })).toThrow('such as its id');
  });

  test.each([
    [9, '9'],
    ['9', '9'],
    ['-9', '-9'],
    ['0', '0'],
    [9n, '9'],
  ])(':int accepts %p', (value, text) => {
    expect(fill('v:<id:int>', { id: value })).toBe(`v:${text}`);
  });

  test.each([
    '09',
    '9.0',
    '+9',
    ' 9',
    '9 ',
    '-0',
    '1e3',
    '0x9',
    '',
    'x',
    9.5,
    NaN,
    2 ** 53,
    true,
    ['1'],
    { a: 1 },
    null,
  ])(':int rejects %p', (value) => {
    expect(() => fill('v:<id:int>', { id: value })).toThrow(/<id:int>/);
  });

  test('rejects a missing value, which would make callers share one lock', () => {
    for (const id of ['', ' ', '\n', null, undefined]) {
      expect(() => fill('order:<user.id>:<0>', { user: { id }, 0: 5 })).toThrow(
        `${where}: placeholder <user.id> of "order:<user.id>:<0>": a placeholder is ${JSON.stringify(id)}, so ` +
          'all calls without a value would share one lock. Give it a value.',
      );
    }
  });

  test.each([undefined, null, '', ' ', '\n'])(
    'lets all callers without a value share one lock if the placeholder has "?": %j',
    (id) => {
      expect(fill('order:<id?>:<0>', { id, 0: 5 })).toBe('order::5');
      expect(fill('order:<id?:int>:<0>', { id, 0: 5 })).toBe('order::5');
      expect(fill('order:<user.id?>:<0>', { user: { id }, 0: 5 })).toBe('order::5');
      expect(fill('order:<user.id?>:<0>', { user: id, 0: 5 })).toBe('order::5');
    },
  );

  test('"?" does not change how a given value is filled in or validated', () => {
    expect(fill('order:<id?>:<other?>', { id: 'a:b', other: ' c' })).toBe('order:a%3Ab: c');
    expect(fill('order:<id?:int>', { id: '9' })).toBe('order:9');
    for (const id of ['09', 2 ** 53]) expect(() => fill('order:<id?:int>', { id })).toThrow('<id?:int>');
    for (const id of [{}, NaN, [], 2 ** 53]) expect(() => fill('order:<id?>', { id })).toThrow('<id?>');
    expect(() => fill('<id?>', { id: '' })).toThrow(
      `${where}: A lock key must not be empty. Name the resource it protects, as in "order:7".`,
    );
  });

  test('never builds one key from different values, even with "?"', () => {
    const parts = ['', ' a', 'a', ':', 'a:', ':b', '%', '%3A', '%25', '::'];
    const tuples = parts.flatMap((one) => parts.map((other) => fill('<one?>:<other?>', { one, other })));
    expect(new Set(tuples).size).toBe(parts.length ** 2);
  });

  test('rejects a number that has lost precision, also with ":int"', () => {
    for (const template of ['v:<id>', 'v:<id:int>']) {
      expect(() => fill(template, { id: 2 ** 53 })).toThrow(
        /different ids could share one lock.*as a bigint or a string/,
      );
      expect(fill(template, { id: 2n ** 53n })).toBe('v:9007199254740992');
    }
  });

  test.each<unknown>([null, undefined, 1.5, ['a'], Symbol('a')])(
    'rejects the template %p, and names the method',
    (source) => {
      expect(() => KeyTemplate.parse(source as never, where)).toThrow(`${where}: a key template must be a string`);
    },
  );

  test('reports an invalid value as 400 if it came from the request, and otherwise as 500', () => {
    const template = KeyTemplate.parse('v:<params.id:int>', where);
    const status = (fromRequest: boolean): unknown => {
      try {
        return template.fill(
          () => ({ id: '09' }),
          () => fromRequest,
        );
      } catch (error) {
        return (error as LockArgumentError).httpStatus;
      }
    };
    expect([status(true), status(false)]).toEqual([400, 500]);
  });
});
