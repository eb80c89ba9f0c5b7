import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { waitFor } from '../../support/wait-for.js';
import { RewritingProxy, type RewritingProxyOptions } from './rewriting-proxy.js';

let app: Server;
let host: string;
let proxy: RewritingProxy | undefined;
let handle: (request: IncomingMessage, response: ServerResponse) => unknown;

beforeEach(async () => {
  // Echoes the request.
  handle = async (request, response) => {
    const { method, url, headers } = request;
    response
      .writeHead(201, { 'x-app': 'yes' })
      .end(JSON.stringify({ method, url, headers, body: await text(request) }));
  };
  app = createServer((request, response) => void handle(request, response)).listen(0, '127.0.0.1');
  await once(app, 'listening');
  host = `127.0.0.1:${(app.address() as AddressInfo).port}`;
});

afterEach(async () => {
  await proxy?.close();
  app.close();
  app.closeAllConnections();
});

async function start(options: Partial<RewritingProxyOptions> = {}): Promise<string> {
  proxy = await RewritingProxy.start({ target: `http://${host}`, ...options });
  return proxy.url;
}

test.each([
  { from: '/tools/', to: '/api/', path: '/tools/locks?x', forwarded: '/api/locks?x' },
  { from: '/tools/', path: '/tools/locks', forwarded: '/locks' },
  { to: '/api/', path: '/locks?x=/tools/', forwarded: '/api/locks?x=/tools/' },
])('forwards a request for $path to $forwarded', async ({ path, forwarded, ...paths }) => {
  const response = await fetch((await start(paths)) + path, { method: 'POST', body: 'hello' });
  expect([response.status, response.headers.get('x-app')]).toEqual([201, 'yes']);
  expect(await response.json()).toMatchObject({ method: 'POST', url: forwarded, body: 'hello' });
});

test('responds with 404 outside its path', async () => {
  expect((await fetch(`${await start({ from: '/tools/' })}/locks`)).status).toBe(404);
});

test('sets the forwarding headers, and replaces Host unless keepHost is set', async () => {
  const headersBehind = async (url: string): Promise<unknown> =>
    ((await (await fetch(url, { headers: { 'x-forwarded-for': '10.0.0.1' } })).json()) as { headers: unknown }).headers;
  const url = await start();
  expect(await headersBehind(url)).toMatchObject({
    host,
    'x-forwarded-host': new URL(url).host,
    'x-forwarded-proto': 'http',
    'x-forwarded-for': '10.0.0.1, 127.0.0.1',
  });
  await proxy?.close();
  const keeping = await start({ keepHost: true });
  expect(await headersBehind(keeping)).toMatchObject({ host: new URL(keeping).host });
});

test('forwards a stream chunk by chunk, and closes it when the browser disconnects', async () => {
  let stream: ServerResponse | undefined;
  handle = (_, response) => {
    stream = response.writeHead(200, { 'content-type': 'text/event-stream' });
    response.flushHeaders();
  };
  const browser = new AbortController();
  const response = await fetch(await start(), { signal: browser.signal });
  const reader = response.body?.getReader();
  for (const event of ['data: one\n\n', 'data: two\n\n']) {
    stream?.write(event);
    expect(Buffer.from((await reader?.read())?.value ?? []).toString()).toBe(event);
  }
  browser.abort();
  expect(await waitFor(() => stream?.destroyed)).toBe(true);
});

test('responds with 502 if the app drops the connection or is down', async () => {
  const url = await start();
  handle = (request) => request.destroy();
  expect((await fetch(url)).status).toBe(502);
  app.close();
  app.closeAllConnections();
  expect((await fetch(url)).status).toBe(502);
});

test('aborts the requests in flight when it closes', async () => {
  handle = (_, response) => response.writeHead(200).write('begun');
  const response = await fetch(await start());
  await proxy?.close();
  proxy = undefined;
  await expect(response.text()).rejects.toThrow('terminated');
});
