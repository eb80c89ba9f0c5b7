import { AsyncResource, createHook } from 'node:async_hooks';
import { expect, test } from '@jest/globals';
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

test('an entered context outlasts a nested event of the same emitter', () => {
  const [emitter, context] = [new AsyncResource('Emitter'), {}];
  const afterNested = emitter.runInAsyncScope(() => {
    enterContext(context);
    emitter.runInAsyncScope(() => undefined);
    return asyncContext.getStore();
  });
  expect([afterNested === context, emitter.runInAsyncScope(() => asyncContext.getStore())]).toEqual([true, undefined]);
});

test("background work preserves the caller's context in a tracer that uses async hooks", () => {
  // Such a tracer keeps a stack, and pops it even after a resource that it doesn't know.
  const stack = ['request'];
  const known = new Set<number>();
  const tracer = createHook({
    init: (id) => known.add(id),
    before: (id) => known.has(id) && stack.push('inherited'),
    after: () => stack.pop(),
  }).enable();
  runInBackground(() => undefined);
  tracer.disable();
  expect(stack).toEqual(['request']);
});
