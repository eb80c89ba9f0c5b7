import { describe, expect, test } from '@jest/globals';
import { fromStoredText, toStoredText, notStoredText } from './stored-text.js';
import { LockAnswerNotKeptError } from '../../shared/answer-not-kept.error.js';

describe('The stored text of a result', () => {
  test.each([
    [undefined, ''],
    [null, 'null'],
    [0, '0'],
    ['', '""'],
    ['!tooLarge', '"!tooLarge"'],
    [[1, { a: 'é' }], '[1,{"a":"é"}]'],
    [{ a: undefined, b: 1 }, '{"b":1}'],
    [Object.assign(Object.create(null), { a: 1 }), '{"a":1}'],
  ])('round-trips %j', (value, text) => {
    expect(toStoredText(value)).toBe(text);
    expect(fromStoredText(text, 'pay')).toEqual(value);
  });

  test('stores a Date, or any other object with toJSON, as the result of toJSON', () => {
    expect(fromStoredText(toStoredText({ at: new Date(0), price: { toJSON: () => '1.50' } }) as string, 'pay')).toEqual(
      {
        at: '1970-01-01T00:00:00.000Z',
        price: '1.50',
      },
    );
  });

  test.each([1n, () => 1, Symbol('s'), NaN, Infinity, new Map(), new Set([1]), Buffer.from('a'), new Uint8Array(1)])(
    'rejects %p at any depth',
    (value) => {
      for (const each of [value, [value], { a: { b: value } }]) expect(() => toStoredText(each)).toThrow(TypeError);
    },
  );

  test('gives the reason for a result that was not stored', () => {
    for (const reason of ['tooLarge', 'notJson'] as const) {
      const read = (): unknown => fromStoredText(notStoredText(reason), 'pay');
      expect(read).toThrow(LockAnswerNotKeptError);
      expect(read).toThrow(expect.objectContaining({ reason, key: 'pay', httpStatus: 409 }));
    }
  });
});
