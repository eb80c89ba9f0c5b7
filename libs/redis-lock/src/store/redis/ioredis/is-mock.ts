import { Redis } from 'ioredis';

/**
 * Whether a connection would use ioredis-mock: it's such a client, or a test runner has replaced the ioredis module.
 * Goes by members, because the class name varies.
 */
export function isIoredisMock(source: unknown): boolean {
  const client = Object('duplicate' in Object(source) ? source : Redis?.prototype) as object;
  return '_initCommands' in client && !('sendCommand' in client);
}
