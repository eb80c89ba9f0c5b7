import { expect, test } from '@jest/globals';
import { startRedis } from '../../scripts/lib/servers.mjs';
import { describeWithRedisServer } from '../support/redis.js';
import { cliJson } from './support/cli.js';

describeWithRedisServer('The command conformance', () => {
  test('accepts a plain Redis', async () => {
    await using server = await startRedis();
    const result = await cliJson(['conformance', '--url', server.url, '--timeout', '15s']);
    expect(result).toMatchObject({ code: 0, json: { ok: true, protocol: 1 } });
  });
});
