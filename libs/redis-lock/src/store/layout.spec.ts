import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import * as layout from './layout.js';

const protocol = readFileSync(new URL('../../../../docs/internals/protocol.md', import.meta.url), 'utf8');

describe('docs/internals/protocol.md', () => {
  const { BEFORE_NUMBER, BEFORE_TOKEN, BEFORE_PERMITS, USED_FIELD, ...others } = layout;
  // The fields of a lock's hash. The counter of permits is left out, since it's in the members hash.
  const fields = Object.values(others).filter((mark) => typeof mark === 'string' && mark.startsWith('@'));
  const names = [`<client>${BEFORE_NUMBER}<n>`, `<member>${BEFORE_TOKEN}<token>`, `${BEFORE_PERMITS}<permits>`];

  test.each([...fields, ...names])('documents %s', (mark) => {
    expect(protocol).toContain(`\`${String(mark)}`);
  });

  test('is checked against the fields of the lock hash only', () => {
    expect(fields).toContain('@until');
    expect(fields).not.toContain(USED_FIELD);
  });
});
