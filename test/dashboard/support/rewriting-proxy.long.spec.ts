import { expect, test } from '@jest/globals';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { RewritingProxy } from './rewriting-proxy.js';

// Behind a more lenient proxy, the tests of mount paths would pass with a broken page.
test('replaces Host, and responds with 404 outside its path', async () => {
  const app = createServer((request, response) => void response.end(request.headers.host)).listen(0, '127.0.0.1');
  await once(app, 'listening');
  const host = `127.0.0.1:${(app.address() as AddressInfo).port}`;
  const proxy = await RewritingProxy.start({ target: `http://${host}`, from: '/tools/' });
  try {
    expect(await (await fetch(`${proxy.url}/tools/locks`)).text()).toBe(host);
    expect((await fetch(`${proxy.url}/locks`)).status).toBe(404);
  } finally {
    await proxy.close();
    app.close();
  }
});
