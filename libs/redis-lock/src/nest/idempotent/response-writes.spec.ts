import type { ServerResponse } from 'node:http';
import { expect, jest, test } from '@jest/globals';
import { checkHeldBack, type HttpResponse } from './response-writes.js';

test.each([
  [undefined, 0],
  [true, 0],
  [false, 1],
])('a held-back response whose "sent" is %s logs %i warnings', (sent, count) => {
  const warn = jest.fn();
  checkHeldBack({ sent } as HttpResponse, { writableEnded: true } as ServerResponse, { warn });
  expect(warn).toHaveBeenCalledTimes(count);
});
