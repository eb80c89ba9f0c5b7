import { describe, expect, test } from '@jest/globals';
import { printable } from '../../shared/printable.js';
import { printableJson } from './printable.js';

describe('A text for the terminal', () => {
  test.each([
    ['order:7 订单 🔒', 'order:7 订单 🔒'],
    ['a\nb\tc\r', 'a\\nb\\tc\\r'],
    ['\x1b[2J', '\\x1b[2J'],
    ['\x9b2J\x7f\0', '\\x9b2J\\x7f\\x00'],
    ['user\u202egnp.exe\u2028', 'user\\u202egnp.exe\\u2028'],
  ])('%j becomes %j', (text, shown) => {
    expect(printable(text)).toBe(shown);
  });

  test('reads back unchanged as JSON, which has no control characters', () => {
    const text = 'a\x1b[2J\x9b\u202e"\\\n订';
    const json = printableJson({ text });
    expect(json).toBe('{"text":"a\\u001b[2J\\u009b\\u202e\\"\\\\\\n订"}');
    expect(JSON.parse(json)).toEqual({ text });
  });
});
