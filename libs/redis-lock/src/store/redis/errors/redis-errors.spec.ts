import { describe, expect, test } from '@jest/globals';
import { isRefusal, toUnavailable } from './redis-errors.js';

describe('isRefusal', () => {
  test.each([
    "ERR unknown command 'INFO', with args beginning with: ",
    'ERR unknown command `info`, with args beginning with: ',
    "NOPERM this user has no permissions to run the 'info' command or its subcommand",
    "NOPERM User locks has no permissions to run the 'info' command",
    'NOPERM No permissions to access a channel',
    // From Redis-compatible services and proxies.
    'ERR command role not support for normal user',
    "ERR command 'FLUSHALL' not support for normal user",
    'ERR No permission to execute this command',
    "ERR Unsupported subcommand 'INFO' for command CLIENT",
    'unknown commands [info]',
  ])('is true for %s', (reply) => {
    expect(isRefusal(new Error(reply))).toBe(true);
  });

  test.each([
    'ERR max number of clients reached',
    'LOADING Redis is loading the dataset in memory',
    'NOAUTH Authentication required.',
    'WRONGPASS invalid username-password pair or user is disabled.',
    'DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the default user.',
    'ERR WAIT cannot be used with replica instances. Please also note that writes to replicas are just local.',
    'connect ECONNREFUSED 127.0.0.1:6379',
    'Connection is closed.',
  ])('is false for %s', (reply) => {
    expect(isRefusal(new Error(reply))).toBe(false);
  });
});

describe('toUnavailable', () => {
  test.each([
    ['@user_script: 9: -MISCONF Errors writing to the AOF file', 'cannot save its data', true],
    ['@user_script: 9: -NOREPLICAS Not enough good replicas to write.', 'too few replicas', true],
    ['@user_script: 9: Lua script attempted to access a non local key in a cluster node', 'moved while', true],
    ['-ERR Out of memory', 'raise maxmemory', true],
    ["-READONLY You can't write against a read only replica.", 'is a replica', true],
    ['user_script:9: no field "READONLY x"', 'refused the command', false],
  ])('unwraps the error of a script: %s', (inner, what, retryable) => {
    const error = new Error(`ERR Error running script (call to f_c78aa7): @user_script:9: ${inner}`);
    expect(toUnavailable('order', error)).toMatchObject({ what: expect.stringContaining(what), retryable });
  });

  test.each([
    'Reached the max retries per request limit (which is 0). Refer to "maxRetriesPerRequest" option for details.',
    "Stream isn't writeable and enableOfflineQueue options is false",
    'Command aborted due to connection close',
    'Connection is closed.',
  ])('replaces the cleanup error of ioredis with the real cause: %s', (message) => {
    const error = toUnavailable('order', new Error(message), new Error('read ECONNRESET'));
    expect(error).toMatchObject({
      what: 'Redis is unreachable (the connection was lost: read ECONNRESET)',
      cause: new Error('read ECONNRESET'),
      retryable: true,
      mayHaveRun: true,
    });
    expect(toUnavailable('order', new Error(message)).what).toBe('Redis is unreachable (the connection was lost)');
  });

  test.each([
    [
      "ERR unknown command 'evalsha', with args beginning with: ",
      /^this Redis does not support scripts, which locks need \(/,
    ],
    ['ERR command eval not support for normal user', /^this Redis does not support scripts/],
    ['ERR Unknown Redis command called from script script: c78aa7', /^this Redis lacks a command that locks need/],
  ])('explains %s, and marks it as not retryable', (reply, what) => {
    const error = toUnavailable('order', new Error(reply));
    expect(error).toMatchObject({ what: expect.stringMatching(what), retryable: false });
  });
});
