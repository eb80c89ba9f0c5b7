import { expect, test } from '@jest/globals';
import { SentinelList } from './sentinel-list.js';

const entry = (ip: string, port: number, flags = 'sentinel'): string[] =>
  Object.entries({ name: 'id', ip, port: String(port), flags }).flat();

test('copies the configured Sentinels, each once', () => {
  const [first, second] = [{ port: 1 }, { port: 2 }];
  const list = new SentinelList({ sentinels: Object.freeze([first, second, first]) as never });
  expect(list.addresses).toEqual([first, second]);
});

test('discovers only Sentinels that are new and connected', () => {
  const list = new SentinelList({ sentinels: [{}] });
  list.discover([entry('127.0.0.1', 26_379), entry('a', 1), entry('a', 1), entry('b', 1, 'sentinel,disconnected'), []]);
  list.discover(null);
  expect(list.addresses).toEqual([{}, { host: 'a', port: 1 }]);
});

const outside = { host: 'outside', port: 2 };

test.each([
  ['an object', { 'inside:1': outside }],
  ['a function', (key: string) => (key === 'inside:1' ? outside : null)],
  [
    'a method',
    function (this: { name: string }, key: string) {
      return key === this.name ? outside : null;
    },
  ],
])('applies a natMap that is %s', (_, natMap) => {
  const list = new SentinelList({ sentinels: [], name: 'inside:1', natMap });
  list.discover([entry('inside', 1), entry('other', 1)]);
  expect(list.addresses).toEqual([outside, { host: 'other', port: 1 }]);
});
