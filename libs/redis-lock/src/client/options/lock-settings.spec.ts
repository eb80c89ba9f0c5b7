import { describe, expect, test } from '@jest/globals';
import { createLockClient, CronLocked, LockArgumentError, type LockOptions } from 'nestjs-redis-lock';
import { DEFAULT_SETTINGS, resolveClientSettings, resolveLockSettings } from './lock-settings.js';

/** Options as a class for configuration has them. */
class Configured {
  get ttl(): '5s' {
    return '5s';
  }
}

describe('Options', () => {
  test('may be getters of a class', () => {
    expect(resolveClientSettings(new Configured(), 'createLockClient').lock.ttlMs).toBe(5_000);
    expect(resolveLockSettings(new Configured(), DEFAULT_SETTINGS, 'order').ttlMs).toBe(5_000);
  });

  test('that are undefined count as not set, even where they are not allowed', () => {
    const none = { signal: undefined, reentrant: undefined, permits: undefined } as LockOptions;
    expect(resolveLockSettings(none, DEFAULT_SETTINGS, 'order')).toEqual(DEFAULT_SETTINGS);
    expect(resolveClientSettings(none, 'createLockClient').lock).toEqual(DEFAULT_SETTINGS);
    expect(() => CronLocked('report', none)(Object.prototype, 'run', { value: async () => undefined })).not.toThrow();
  });

  test('of an election are required', async () => {
    await using locks = createLockClient({ store: 'memory' });
    expect(() => locks.elect('leader', undefined as never)).toThrow(LockArgumentError);
  });
});
