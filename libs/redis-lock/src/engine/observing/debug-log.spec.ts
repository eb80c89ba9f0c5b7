import { expect, test } from '@jest/globals';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';

const fixture = MemoryFixture.use();

test('The option "debug" logs every step of every lock', async () => {
  const lines: string[] = [];
  const logger = { warn: () => undefined, debug: (line: string) => lines.push(line) };
  const { client } = fixture.client({ logger, debug: true });
  await client.acquire('a');
  expect(await client.tryAcquire('a')).toBeNull();
  await client.run('b', () => undefined);
  expect(lines.map((line) => line.replace(/\d+(\.\d)? ms/, '… ms').replace(/\d{16}/, '…'))).toEqual([
    'Lock "a" was acquired in … ms (immediate, fencing token …)',
    'Lock "a" wasn\'t acquired in … ms: LOCK_BUSY',
    'Lock "b" was acquired in … ms (immediate, fencing token …)',
    'Lock "b" was released after … ms',
  ]);
  lines.length = 0;
  await fixture.client({ logger }).client.run('c', () => undefined);
  expect(lines).toEqual([]);
});
