import { expect, test } from '@jest/globals';
import { AsyncLocalStorage } from 'node:async_hooks';

const request = new AsyncLocalStorage<string>();
const { runInBackground } = await request.run('importer', async () => import('./async-context.js'));
const current = (): string | undefined => runInBackground(() => request.getStore());

test('background work runs neither in the context of its caller, nor in the one that loaded the package', () => {
  expect(request.run('caller', () => [current(), request.getStore()])).toEqual([undefined, 'caller']);
});

test('a context that background work enters does not reach other background work', () => {
  expect(runInBackground(() => request.run('hook', current))).toBeUndefined();
  runInBackground(() => request.enterWith('hook'));
  expect(current()).toBeUndefined();
});
