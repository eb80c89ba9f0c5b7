import { createHash } from 'node:crypto';
import { expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { hasJson } from '../../../../../../test/support/assertions/property.js';
import { elementsOf, jsonDigest } from './json-digest.js';
import { isPlain } from '../../../shared/type-guards.js';

/** The fingerprint as released versions compute it. */
function released(body: unknown): string {
  const text = JSON.stringify([body], (_, value: unknown) =>
    isPlain(value) ? Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1))) : value,
  );
  return createHash('sha256').update(text).digest('base64url');
}

test('matches the digest that released versions stored', async () => {
  const shared = { a: 1 };
  const bodies = fc.anything({ withDate: true, withMap: true, withNullPrototype: true, withTypedArray: true });
  const examples: [unknown][] = [[Buffer.from('ab')], [{ b: 1, 10: 1, 9: 1, '\ud800': 1 }], [[shared, shared]]];
  await fc.assert(
    fc.property(bodies.filter(hasJson), (body) => expect(jsonDigest([body], () => {})).toBe(released(body))),
    { seed: 1, numRuns: 500, examples },
  );
});

test.each([0, 1, 16_383, 16_384, 16_385, 50_000])('matches the released digest for %i bytes', (length) => {
  const bytes = Uint8Array.from({ length }, (_, at) => at * 7);
  for (const body of [Buffer.from(bytes), { file: Buffer.from(bytes), note: 'é' }, bytes, Float32Array.from(bytes)]) {
    expect(jsonDigest([body], () => {})).toBe(released(body));
  }
  for (const array of [bytes, Float32Array.from(bytes, (byte) => 1 / byte)]) {
    expect(jsonDigest([elementsOf(array)], () => {})).toBe(released([...array]));
  }
});

test("doesn't convert a Buffer to an array", () => {
  const toJSON = jest.spyOn(Buffer.prototype as Buffer, 'toJSON');
  jsonDigest([Buffer.from('ab')], () => {});
  const { length } = toJSON.mock.calls;
  toJSON.mockRestore();
  expect(length).toBe(0);
});

test('returns undefined for a circular value', () => {
  const ring: unknown[] = [];
  ring.push({ ring });
  expect(jsonDigest(ring, () => {})).toBeUndefined();
});
