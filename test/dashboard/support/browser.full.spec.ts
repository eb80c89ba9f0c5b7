import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describeWithBrowser } from './browser.js';

const scripts: Record<string, string> = {
  '/fine': `document.body.textContent = [
    matchMedia('(prefers-color-scheme: dark)').matches, matchMedia('(prefers-reduced-motion: reduce)').matches,
    navigator.language, innerWidth, localStorage.length
  ].join(); localStorage.setItem('seen', 'yes')`,
  '/console': `console.warn('fine'); console.error('bad news')`,
  '/exception': `setTimeout(() => { throw new Error('nobody catches this') })`,
  '/violation': `document.body.innerHTML = '<p style="color: red">'`,
  '/other-host': `fetch('http://elsewhere.example/x').catch(() => {})`,
};

describeWithBrowser('A test in a browser', (browser) => {
  let server: Server;
  let url: string;

  beforeAll(async () => {
    server = createServer(({ url: path = '' }, response) => {
      const script = scripts[path];
      response.writeHead(script ? 200 : 404, {
        'content-type': 'text/html',
        'content-security-policy': "style-src 'self'",
      });
      response.end(`<!doctype html><body><script>${script}</script>`);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  afterAll(() => {
    server.close();
    server.closeAllConnections();
  });

  test('opens isolated pages with the given options', async () => {
    const plain = await browser.newPage();
    await plain.goto(`${url}/fine`);
    expect(await plain.textContent('body')).toBe('false,false,en-US,1280,0');
    const special = await browser.newPage({
      colorScheme: 'dark',
      reducedMotion: 'reduce',
      locale: 'zh-CN',
      viewport: { width: 400, height: 800 },
    });
    await special.goto(`${url}/fine`);
    expect(await special.textContent('body')).toBe('true,true,zh-CN,400,0');
  });

  test.each([
    ['/console', 'console: bad news'],
    ['/exception', 'uncaught: Error: nobody catches this'],
    ['/violation', 'violation of style-src-attr: inline'],
    ['/other-host', 'other host: http://elsewhere.example/x'],
    ['/missing', 'status of 404'],
  ])('fails on the problem in %s', async (path, problem) => {
    await (await browser.newPage()).goto(url + path);
    await expect(browser.endTest()).rejects.toThrow(problem);
  });

  test('does not fail on problems that it has collected with takeProblems()', async () => {
    await (await browser.newPage()).goto(`${url}/console`);
    expect(await browser.takeProblems()).toEqual([`console: bad news (${url}/console)`]);
    await expect(browser.endTest()).resolves.toBeUndefined();
  });
});
