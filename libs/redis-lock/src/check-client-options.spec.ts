import { describe, expect, test } from '@jest/globals';
import { LockArgumentError } from './shared/lock.errors.js';
import { readServers } from './check-client-options.js';
import { Warnings } from './shared/warnings.js';

const unset = undefined;
const [host, port, url] = ['redis.test', 7000, 'redis://:hunter2@redis.test'];

/** Checks the options as a startup does, without connecting. Returns what is logged. */
function start(options: object, actions = {}): string[] {
  const logged: string[] = [];
  readServers(options, 'forRoot', new Warnings({ warn: (line) => logged.push(line) }, actions));
  return logged;
}

describe('A connection that was meant to have an address', () => {
  test.each<[unknown, string]>([
    [{ host: unset, port }, '"host" is empty'],
    [{ host: null }, '"host" is empty'],
    [{ host: ' ' }, '"host" is empty'],
    [{ host: unset, port, store: 'redis' }, '"host" is empty'],
    [{ url: unset }, '"url" is empty'],
    [{ path: '' }, '"path" is empty'],
    [{ cluster: unset, options: {} }, '"cluster" is empty'],
    [{ sentinels: unset, name: 'm', sentinelPassword: 'hunter2' }, '"sentinels" is empty'],
    [{ sentinels: [{ host: unset }, { host: '' }], name: 'm' }, 'in sentinels[0], "host" is empty'],
    [{ sentinels: [{ hostname: host, port }], name: 'm' }, 'no address from "hostname"'],
    [{ cluster: [{ host: unset, port }] }, '"host" is empty'],
    [{ cluster: [{ url }] }, 'no address from "url"'],
    [{ cluster: ['redis:///0'] }, "the URL's host is empty"],
    [{ uri: unset, port }, '"uri" is empty'],
    [{ nodes: [url] }, 'no address from "nodes"'],
    [{ connectionString: url, ttl: 5 }, 'no address from "connectionString"'],
    [{ server: host, port, store: 'redis' }, 'no address from "server"'],
    [{ store: { url } }, 'no address from "store"'],
    ['redis:///2', "the URL's host is empty"],
    [Promise.resolve(url), 'is a promise'],
    [[url], 'is a list'],
    [Buffer.from(url), 'a Buffer'],
  ])('is refused, and first told how to keep the locks where they are: %j', (connection, cause) => {
    const attempt = () => start({ connection });
    expect(attempt).toThrow(LockArgumentError);
    expect(attempt).toThrow(cause);
    expect(attempt).toThrow(/To keep the locks there, .*localhost.*\. To move them, .*stop all nodes/);
    expect(attempt).not.toThrow('hunter2');
  });

  test('is refused as a server of Redlock', () => {
    expect(() => start({ nodes: [url, { host: unset }, url] })).toThrow('option "nodes[1]": "host" is empty');
  });

  test("is refused with node-redis's name for the database, until db says where the locks are", () => {
    const connection = { host, database: 2 };
    expect(() => start({ connection })).toThrow(
      /To keep the locks there, write db: 0\. To move them, .*stop all nodes/,
    );
    expect(start({ connection: { ...connection, db: 0 } })).toEqual([]);
  });

  test('starts if the warning is turned off', () => {
    expect(start({ connection: { host: unset } }, { CONNECTION_OPTION_IGNORED: 'off' })).toEqual([]);
  });
});

describe('A connection that has the address it was meant to have', () => {
  test.each<unknown>([
    {},
    { port, password: unset },
    { host: 'localhost', url: unset, nodes: [url] },
    { host: 'localhost', url: '', sentinels: '' },
    { port, cluster: false },
    { path: '/run/redis.sock', host: unset },
    { sentinels: [{ port }], name: 'm', host: '' },
    { cluster: [{ port }, port] },
    'redis://localhost/2',
    'redis://?path=/run/redis.sock',
  ])('starts without a warning: %j', (connection) => {
    expect(start({ connection })).toEqual([]);
  });

  test('may be a class that derives a URL from its host', () => {
    class Settings {
      host = host;
      port = String(port);
      get url(): string {
        return url;
      }
    }
    expect(start({ connection: new Settings() })).toEqual([]);
  });

  test.each<unknown>([
    { port, ttl: 5 },
    { port, database: '2', db: 0 },
    { port, store: 'redis' },
    { sentinels: [{ host }, { host: unset }], name: 'm' },
    { cluster: [{ host: unset }, `${host}:${port}`] },
  ])('starts with a warning if it has an option of another client, or an unset seed: %j', (connection) => {
    expect(start({ connection })).toEqual([expect.stringContaining('[CONNECTION_OPTION_IGNORED]')]);
  });
});
