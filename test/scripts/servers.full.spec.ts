import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, jest, test } from '@jest/globals';
import { createConnection } from 'mysql2/promise';
import { ServerProcess } from '../../testkit/servers/server-process.ts';
import { startMariadb, startRedis } from '../../testkit/servers/index.ts';
import { accepts } from './accepts.js';
import { describeWithMariadbServer, describeWithRedisServer, newRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';

const run = promisify(execFile);

/** Rejects when there is no reply in time. */
async function ping(url: string, commandTimeout: number): Promise<string> {
  const redis = newRedis(url, { commandTimeout, enableReadyCheck: false });
  try {
    return await redis.ping();
  } finally {
    redis.disconnect();
  }
}

test('a server may take two minutes to start, while its process lives', async () => {
  class Silent extends ServerProcess {
    override command() {
      return { program: 'sleep', args: ['600'], ready: /ready/ };
    }
  }
  await using server = new Silent(0);
  let seconds = 0;
  const clock = jest.spyOn(performance, 'now').mockImplementation(() => 1_000 * seconds++);
  try {
    await expect(server.start()).rejects.toThrow('within 120 s');
    expect(seconds).toBe(121);
  } finally {
    clock.mockRestore();
  }
});

describeWithRedisServer('startRedis', () => {
  test('starts a server that evicts nothing and keeps nothing on disk', async () => {
    await using server = await startRedis();
    const redis = newRedis(server.url);
    expect(await redis.config('GET', 'maxmemory-policy')).toEqual(['maxmemory-policy', 'noeviction']);
    expect(await redis.config('GET', 'save')).toEqual(['save', '']);
    redis.disconnect();
  });

  test('starts a server that replies after it is paused and resumed', async () => {
    await using server = await startRedis();
    server.pause();
    await expect(ping(server.url, 100)).rejects.toThrow('timed out');
    server.resume();
    expect(await ping(server.url, 10_000)).toBe('PONG');
  });

  test('restarts a killed server on the same port and folder, with no data', async () => {
    await using server = await startRedis();
    const { port, directory, pid } = server;
    const redis = newRedis(server.url);
    await redis.set('key', 'value');
    redis.disconnect();

    await server.kill();
    expect(server.pid).toBeUndefined();
    await server.restart();
    expect(server).toMatchObject({ port, directory });
    expect(server.pid).not.toBe(pid);
    const after = newRedis(server.url);
    expect(await after.get('key')).toBeNull();
    after.disconnect();
  });

  test('leaves nothing behind after stop, even for a paused or killed server or a second call', async () => {
    const servers = await Promise.all([startRedis(), startRedis(), startRedis()]);
    servers[1]?.pause();
    await servers[2]?.kill();
    await Promise.all(servers.map((server) => server.stop()));
    await Promise.all(servers.map((server) => server.stop()));
    for (const { pid, port, directory } of servers) {
      expect(pid).toBeUndefined();
      expect(await accepts(port)).toBe(false);
      expect(existsSync(directory)).toBe(false);
    }
  });

  test('explains why a server did not start, and leaves nothing behind', async () => {
    await expect(startRedis({ args: ['--no-such-option', 'x'] })).rejects.toThrow(
      /redis-server ended.*no-such-option/s,
    );
    await using server = await startRedis();
    await expect(startRedis({ port: server.port })).rejects.toThrow(/already in use/);
  });

  test('leaves nothing behind when the parent process is killed', async () => {
    const servers = new URL('../../testkit/servers/index.ts', import.meta.url).href;
    const script = `
      const { startRedis } = await import(${JSON.stringify(servers)});
      const { port, directory } = await startRedis();
      console.log(JSON.stringify({ port, directory }));
      process.kill(process.pid, 'SIGKILL');`;
    const died = await run(process.execPath, ['--input-type=module', '-e', script]).catch((error: unknown) => error);
    expect(died).toMatchObject({ signal: 'SIGKILL' });
    const { port, directory } = JSON.parse((died as { stdout: string }).stdout) as { port: number; directory: string };
    await waitFor(async () => !existsSync(directory) && !(await accepts(port)));
  });
});

describeWithMariadbServer('startMariadb', () => {
  test('starts a server with an empty database, and leaves nothing behind', async () => {
    const server = await startMariadb();
    try {
      const connection = await createConnection(server.url);
      const [tables] = await connection.query('SHOW TABLES');
      expect(tables).toEqual([]);
      // Its own: servers that share one delete each other's temporary files.
      const [settings] = await connection.query('SELECT @@tmpdir AS tmpdir');
      expect(settings).toEqual([{ tmpdir: server.directory }]);
      await connection.end();
    } finally {
      await server.stop();
    }
    expect(await accepts(server.port)).toBe(false);
    expect(existsSync(server.directory)).toBe(false);
  });
});
