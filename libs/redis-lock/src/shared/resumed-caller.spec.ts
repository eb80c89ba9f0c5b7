import { runInThisContext } from 'node:vm';
import { describe, expect, test } from '@jest/globals';
import { transformSync } from '@swc/core';
import { isCalledByResumedFunction } from './resumed-caller.js';

const SOURCE = `
  async function resumed(resource) { await null; await using _ = resource; }
  async function started(resource) { await using _ = resource; }
  async function handsOver(resource) { await null; await started(resource); }
  async function stacked(resource) { await null; new AsyncDisposableStack().use(resource); }
`;

const COMPILED = transformSync(SOURCE, {
  swcrc: false,
  jsc: { target: 'es2022', parser: { syntax: 'typescript' } },
}).code;

describe.each([
  ['native', SOURCE],
  ['compiled', COMPILED],
  ['bundled', COMPILED.replaceAll('_ts_add_disposable_resource', '$&$$1')],
])('A %s "await using"', (_, code) => {
  test.each([
    ['resumed', true],
    ['stacked', true],
    ['started', false],
    ['handsOver', false],
  ])('in the function %s is alone on the stack: %s', async (name, expected) => {
    const declare = runInThisContext(`(() => { ${code}; return ${name}; })()`) as (resource: object) => Promise<void>;
    let isAlone: boolean | undefined;
    await declare({
      get [Symbol.asyncDispose]() {
        isAlone = isCalledByResumedFunction();
        return async () => undefined;
      },
    });
    expect(isAlone).toBe(expected);
  });
});
