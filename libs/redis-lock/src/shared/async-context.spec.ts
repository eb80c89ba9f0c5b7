import { AsyncResource } from 'node:async_hooks';
import { expect, test } from '@jest/globals';
import { ROOT_CONTEXT } from '@opentelemetry/api';
import { AsyncHooksContextManager } from '@opentelemetry/context-async-hooks';
import { asyncContext, enterContext, runInBackground } from './async-context.js';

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

test("background work preserves the caller's context in a tracer that uses async hooks", () => {
  const manager = new AsyncHooksContextManager().enable();
  const own = ROOT_CONTEXT.setValue(Symbol('request'), 7);
  const after = manager.with(own, () => {
    runInBackground(() => undefined);
    return manager.active();
  });
  manager.disable();
  expect(after).toBe(own);
});
