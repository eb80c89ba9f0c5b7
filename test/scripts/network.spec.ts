import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { Redis } from 'ioredis';
import { freePort } from '../../testkit/servers/free-port.ts';
import { Network } from '../../testkit/network/network.ts';
import { startRedis, type RedisServer } from '../../testkit/servers/index.ts';
import { describeWithRedisServer, newRedis, uniquePrefix } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';

describe('The network between clients and a server', () => {
  let server: Server;
  let network: Network;
  const sockets: Socket[] = [];

  beforeEach(async () => {
    // An echo.
    server = createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    network = await Network.to((server.address() as AddressInfo).port);
  });

  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
    network.close();
    server.close();
  });

  async function client(): Promise<Socket> {
    const socket = connect(network.port, '127.0.0.1');
    sockets.push(socket);
    await once(socket, 'connect');
    return socket;
  }

  /** What comes back. */
  async function echo(socket: Socket, text: string): Promise<string> {
    socket.write(text);
    const [chunk] = (await once(socket, 'data')) as [Buffer];
    return chunk.toString();
  }

  test('forwards everything', async () => {
    expect(await echo(await client(), 'hello')).toBe('hello');
  });

  test('breaks both open and new connections while it is cut', async () => {
    const socket = await client();
    await echo(socket, 'hello');
    const closed = once(socket, 'close');
    const cut = network.cut(2_000);
    await closed;
    await once(await client(), 'close');
    await cut;
    expect(await echo(await client(), 'hello')).toBe('hello');
  });

  test.each<[string, (ms: number) => Promise<void>]>([
    ['hangs', (ms) => network.hang(ms)],
    ['is slow', (ms) => network.slowDown(ms, ms)],
  ])('%s for a while, and then delivers everything in order', async (_, begin) => {
    const socket = await client();
    await echo(socket, 'hello');
    const started = performance.now();
    const late = begin(200);
    expect(await echo(socket, 'one')).toBe('one');
    expect(performance.now() - started).toBeGreaterThan(190);
    expect(await echo(socket, 'two')).toBe('two');
    await late;
  });

  test('delivers after a hang what a client sent before it disconnected', async () => {
    const accepted = once(server, 'connection') as Promise<[Socket]>;
    const socket = await client();
    const [upstream] = await accepted;
    const arrived = once(upstream, 'data');
    const over = network.hang(200);
    socket.end('last words');
    expect(String(await arrived)).toBe('last words');
    await over;
  });

  test('closes the connection to the server when the client disconnects', async () => {
    const accepted = once(server, 'connection') as Promise<[Socket]>;
    const socket = await client();
    const [upstream] = await accepted;
    const closed = once(upstream, 'close');
    socket.destroy();
    await closed;
    expect(upstream.destroyed).toBe(true);
  });
});

describeWithRedisServer('The network between clients and Redis', () => {
  let server: RedisServer;
  let proxy: Network;
  let direct: Redis;
  let client: Redis;
  let key: string;

  beforeAll(async () => void (server = await startRedis()));
  afterAll(() => server?.stop());

  beforeEach(async () => {
    proxy = await Network.to(server.port);
    direct = newRedis(server.url);
    client = newRedis(proxy.url, { maxRetriesPerRequest: 0, retryStrategy: null });
    client.on('error', () => {});
    key = uniquePrefix();
    await client.set(key, 'before');
  });

  afterEach(async () => {
    client.disconnect();
    proxy.close();
    await direct.del(key);
    direct.disconnect();
  });

  test('forwards everything by default', async () => {
    expect(await client.get(key)).toBe('before');
    expect(proxy.count()).toBe(1);
  });

  test('holdReplies delays the reply, but not the command', async () => {
    proxy.hold('answers', 'messages');
    let answered = false;
    const reply = client.set(key, 'held').finally(() => (answered = true));
    await waitFor(async () => (await direct.get(key)) === 'held');
    expect(answered).toBe(false);
    proxy.release('answers', 'messages');
    expect(await reply).toBe('OK');
  });

  test('hold buffers one kind of traffic, and release forwards it in order', async () => {
    proxy.hold('commands');
    const writes = [client.set(key, 'one'), client.append(key, ' two')];
    await direct.set(key, 'untouched');
    await direct.ping();
    expect(await direct.get(key)).toBe('untouched');
    proxy.release('commands');
    expect(await Promise.all(writes)).toEqual(['OK', 7]);

    proxy.hold('answers');
    let answered = false;
    const reply = client.set(key, 'held').finally(() => (answered = true));
    await waitFor(async () => (await direct.get(key)) === 'held');
    expect(answered).toBe(false);
    proxy.release('answers');
    expect(await reply).toBe('OK');
  });

  test('treats data sent to a subscriber as messages, not replies', async () => {
    const messages: string[] = [];
    const subscriber = newRedis(proxy.url);
    subscriber.on('message', (_, message) => messages.push(message));
    await subscriber.subscribe(key);
    proxy.hold('messages');
    const before = proxy.passed('messages');
    await direct.publish(key, 'late');
    expect(await client.get(key)).toBe('before');
    expect([messages, proxy.passed('messages')]).toEqual([[], before]);
    proxy.release('messages');
    await waitFor(() => messages.length === 1);
    expect(proxy.passed('messages')).toBe(before + 1);
    subscriber.disconnect();
  });

  test.each([false, true])('delay slows one kind of traffic, in order (precise: %s)', async (isPrecise) => {
    proxy.isPrecise = isPrecise;
    const delays = [120, 0];
    proxy.delay('answers', () => delays.shift() ?? 0);
    const started = performance.now();
    const order: string[] = [];
    const slow = client.get(key).then(() => order.push('slow'));
    await waitFor(() => delays.length === 1);
    const quick = client.ping().then(() => order.push('quick'));
    await Promise.all([slow, quick]);
    expect(order).toEqual(['slow', 'quick']);
    expect(performance.now() - started).toBeGreaterThan(115);
  });

  test('passed counts what was forwarded', async () => {
    const before = proxy.passed('commands');
    await client.get(key);
    await client.get(key);
    expect(proxy.passed('commands')).toBe(before + 2);
    proxy.hold('commands');
    const held = client.get(key);
    await direct.ping();
    expect(proxy.passed('commands')).toBe(before + 2);
    proxy.release('commands');
    await held;
  });

  test('dropAnswer drops the reply together with the connection', async () => {
    proxy.dropAnswer();
    await expect(client.set(key, 'lost')).rejects.toThrow('Connection is closed');
    expect(await direct.get(key)).toBe('lost');
  });

  test('cut breaks the open connections', async () => {
    proxy.cut();
    await waitFor(() => client.status === 'end');
    expect(proxy.count()).toBe(0);
  });

  test('refuse keeps open connections, and rejects new ones until accept', async () => {
    proxy.refuse();
    expect(await client.get(key)).toBe('before');
    const refused = newRedis(proxy.url, { lazyConnect: true, retryStrategy: null });
    refused.on('error', () => {});
    await expect(refused.connect()).rejects.toThrow('Connection is closed');

    await proxy.accept();
    await refused.connect();
    expect(await refused.get(key)).toBe('before');
    refused.disconnect();
  });
});

test('freePort never returns a port twice, even if the port is still unused', async () => {
  // As many random draws from its range almost always include a repeat.
  const ports: number[] = [];
  while (ports.length < 400) ports.push(await freePort());
  expect(new Set(ports).size).toBe(ports.length);
});
