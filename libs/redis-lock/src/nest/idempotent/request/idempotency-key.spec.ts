import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { parseKeyHeader } from './idempotency-key.js';

/** The names and the error's response, whether the error is returned or thrown. */
function outcomeOf(header: string | string[]): unknown {
  try {
    const { error, ...names } = parseKeyHeader(header);
    return { names, error: error?.getResponse() };
  } catch (error) {
    return (error as { getResponse(): unknown }).getResponse();
  }
}

test('takes a UUID as it is', () => {
  const key = '8e03978e-40d5-43e8-bc93-6894a57f9324';
  expect(parseKeyHeader(key)).toEqual({ key });
});

test('reads a header like a list of that one header, which is always parsed in full', async () => {
  const unit = fc.constantFrom('a', '7', ',', '"', '\\', ';', '=', ' ', '\t', '\n', '\u00a0', 'é', '😀');
  const examples = ['', ' ', 'a ', '"a"', 'a,a', 'a,b', 'a'.repeat(255), 'a'.repeat(256)].map((each): [string] => [
    each,
  ]);
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 5 }), (header) => expect(outcomeOf(header)).toEqual(outcomeOf([header]))),
    { seed: 1, numRuns: 1_000, examples },
  );
});
