import { AsyncResource } from 'node:async_hooks';
import { expect, test } from '@jest/globals';
import { asyncContext, enterContext } from './async-context.js';

test("an entered context lasts for the caller's work, but doesn't reach the next event of its socket", async () => {
  const [socket, context] = [new AsyncResource('Socket'), {}];
  const later = socket.runInAsyncScope(async () => {
    enterContext(context);
    await Promise.resolve();
    return asyncContext.getStore();
  });
  expect(await later).toBe(context);
  expect(socket.runInAsyncScope(() => asyncContext.getStore())).toBeUndefined();
});
