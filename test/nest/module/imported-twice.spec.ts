import { describe, expect, jest, test } from '@jest/globals';
import { Module } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { RedisLockModule } from 'nestjs-redis-lock';

describe('forRoot in two modules', () => {
  test.each([
    [{}, 1],
    [{ name: 'other' }, 0],
    [{ prefix: 'other', isGlobal: false }, 0],
  ])('with %j in the second logs %i warnings at startup', async (second, count) => {
    const warn = jest.fn();
    const options = { store: 'memory', logger: { warn } } as const;
    @Module({ imports: [RedisLockModule.forRoot({ ...options, ...second })] })
    class Feature {}
    const app = await Test.createTestingModule({ imports: [RedisLockModule.forRoot(options), Feature] }).compile();
    await app.init();
    await app.close();
    expect(warn.mock.calls.flat()).toEqual(Array(count).fill(expect.stringContaining('Import it once')));
  });
});
