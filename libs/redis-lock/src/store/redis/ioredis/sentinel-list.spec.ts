import { expect, test } from '@jest/globals';
import { SentinelList } from './sentinel-list.js';

const entry = (ip: string, port: number, flags = 'sentinel'): string[] =>
  Object.entries({ name: 'id', ip, port: String(port), flags }).flat();

test.each([
  ['', [1, 2, 3]],
  ['named', [3, 1, 2]],
  ['named round', [3, 1, 2]],
  ['named reached master', [2, 3, 1]],
  ['named reached replica', [3, 1, 2]],
  ['named reached', [2, 3, 1]],
  ['named reached named reached', [3, 1, 2]],
  ['named reached master named reached', [2, 3, 1]],
  ['named announced', [1, 2, 3]],
])('after the events "%s", asks in the order %j', (events, order) => {
  const [first, second] = [{ port: 1 }, { port: 2 }];
  const list = new SentinelList({ sentinels: Object.freeze([first, second, first, { port: 3 }]) as never });
  const actions: Record<string, () => unknown> = {
    round: () => list.nextRound(),
    named: () => list.onMasterNamed(second),
    reached: () => list.onMasterReached(),
    master: () => list.onRoleChecked(true),
    replica: () => list.onRoleChecked(false),
    announced: () => list.onFailoverAnnounced(first),
  };
  for (const event of events.match(/\w+/g) ?? []) actions[event]!();
  expect(list.nextRound().map(({ port }) => port)).toEqual(order);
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
