import { Redis } from 'ioredis';

/**
 * Whether a connection would use ioredis-mock: it's such a client, or a test runner has replaced the ioredis module.
 * Goes by members, because the class name varies.
 */
export function isIoredisMock(source: unknown): boolean {
  const client = Object('duplicate' in Object(source) ? source : Redis?.prototype) as object;
  return '_initCommands' in client && !('sendCommand' in client);
}

/**
 * Whether a test has replaced what a connection would use: the ioredis module, the client that it passes, or one of
 * their methods that decide where commands go.
 */
export function isReplaced(source: unknown): boolean {
  const isClient = 'duplicate' in Object(source);
  const client = Object(isClient ? source : Redis?.prototype) as Record<string, unknown>;
  const isReal = isClient ? 'connector' in client || 'connectionPool' in client : Object.hasOwn(client, 'sendCommand');
  // Jest and Vitest mark their mocks alike.
  const isMock = (name: string): boolean => '_isMockFunction' in Object(client[name]);
  return !isReal || ['duplicate', 'connect', 'call', 'sendCommand'].some(isMock);
}
