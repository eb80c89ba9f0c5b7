import { expect, test } from '@jest/globals';
import { ChildProcess } from '../../support/processes/child-process.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { RedlockServers } from './servers.js';

describeWithRedisServer('A process that has used Redlock', () => {
  const servers = RedlockServers.use(3);

  test.each(['is up', 'is dead', 'hangs'])('exits by itself when a server %s', async (how) => {
    const last = servers.servers[2];
    if (how === 'is dead') await last?.kill();
    if (how === 'hangs') last?.pause();
    const process = ChildProcess.start(new URL('./exiting-process.mjs', import.meta.url), {
      nodes: servers.urls,
      prefix: servers.prefix,
    });
    try {
      expect(await process.waitForEvent('closed')).toEqual({ event: 'closed', outcomes: { done: 20 } });
      expect(await process.exit()).toEqual({ code: 0, signal: null });
      expect(process.errors).toBe('');
    } finally {
      process.kill('SIGKILL');
      last?.resume();
      if (how === 'is dead') await last?.start();
    }
    await servers.expectNothingLeft();
  });
});
