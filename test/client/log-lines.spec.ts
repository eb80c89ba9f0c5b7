import { expect, test } from '@jest/globals';
import { createLockClient } from 'nestjs-redis-lock';

test('a key or a name with line breaks writes no lines of its own into the log', async () => {
  const lines: string[] = [];
  await using locks = createLockClient({
    store: 'memory',
    shutdown: { drain: 0 },
    logger: { warn: (line) => lines.push(line) },
  });
  const key = 'order:7\n[Nest] ERROR refunded 9999 EUR\u001B[2J';
  await locks.acquire(key);
  await locks.forceRelease(key, { by: 'ann\nLOG all is well' });
  expect(lines.length).toBeGreaterThan(0);
  expect(lines.join('')).not.toMatch(/\p{Cc}/u);
  expect(lines[0]).toContain('order:7\\n[Nest] ERROR refunded 9999 EUR\\x1b[2J');
});

test('a key that looks like a stack trace is escaped in warnings and error messages', async () => {
  const lines: string[] = [];
  const log = (line: string): number => lines.push(line);
  await using locks = createLockClient({
    store: 'memory',
    debug: true,
    shutdown: { drain: 0 },
    logger: { warn: log, debug: log },
  });
  const key = 'order:\u001B[2J\n    at refund (pay.js:1:1)';
  await locks.acquire(key);
  const escaped: unknown = expect.stringContaining('order:\\x1b[2J\\n    at refund');
  await expect(locks.acquire(key, { wait: 0 })).rejects.toMatchObject({ key, message: escaped });
  await locks.forceRelease(key, { by: 'ann' });
  expect(lines).toContainEqual(escaped);
  expect(lines.join('')).not.toMatch(/\p{Cc}/u);
});
