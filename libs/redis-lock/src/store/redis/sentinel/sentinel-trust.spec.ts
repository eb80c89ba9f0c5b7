import { expect, test } from '@jest/globals';
import { SentinelTrust, type Heard } from './sentinel-trust.js';

/** Sentinels 1 and 2 are configured, and 3 is discovered. Returns the last event's result, and whom to ask first. */
function play(events: string) {
  const order = [{ port: 1 }, { port: 2 }];
  const trust = new SentinelTrust(order);
  order.push({ port: 3 });
  const listeners: Heard[] = order.map((sentinel, at) => ({ sentinel, isFirst: at === 0, timesBehind: 0 }));
  const results = events.split(', ').map((event) => {
    const [, by, verb = '', a, b, master = 'B'] = /^(\d)? ?(\w+) ?(\w+)? ?(\w+)? ?(\w+)?$/.exec(event)!;
    const heard = listeners[Number(by) - 1]!;
    const state = { epoch: Number(a), id: b, master, isFinishing: verb === 'finishing' };
    const actions: Record<string, () => unknown> = {
      round: () => void trust.nextRound(),
      query: () => trust.onQuery(),
      outdated: () => trust.isOutdated(a),
      names: () => trust.onMasterNamed(heard.sentinel, a!),
      reached: () => trust.onMasterReached(),
      role: () => trust.onRoleChecked(a === 'master'),
      epoch: () => trust.onListening(heard, state, true),
      finishing: () => trust.onListening(heard, state, true),
      promotes: () => trust.onPromoted(heard, b!, a!),
      switches: () => trust.onSwitched(heard, b!, a!),
    };
    return actions[verb]!();
  });
  return { result: results.at(-1), order: trust.nextRound().map(({ port }) => port) };
}

test.each([
  ['round', [1, 2, 3]],
  ['2 names A', [3, 1, 2]],
  ['2 names A, round', [3, 1, 2]],
  ['2 names A, reached, role master', [2, 3, 1]],
  ['2 names A, reached, role replica', [3, 1, 2]],
  ['2 names A, reached', [2, 3, 1]],
  ['2 names A, reached, 2 names A, reached', [3, 1, 2]],
  ['2 names A, reached, role master, 2 names A, reached', [2, 3, 1]],
  ['2 names A, 1 switches A B', [1, 2, 3]],
])('after "%s", asks in the order %j', (events, order) => {
  expect(play(events).order).toEqual(order);
});

test.each([
  // The case, its events, whether to ask again, and whom first.
  ['a switch of our master', '3 switches A B', true, 3],
  ['a promotion in its place', '3 promotes A B', true, 3],
  ['a switch of another master', '3 switches C B', true, 1],
  ['a promotion in place of another', '3 promotes C B', true, 1],
  ['a switch to our master', '3 switches B A', false, 1],
  ['a second announcement', '3 promotes A B, 2 switches A B', false, 3],
  ['a first epoch', '3 epoch 5 x', false, 1],
  ['a higher epoch', '3 epoch 1 x, 3 epoch 2 x', true, 3],
  ['a higher epoch without ids', '3 epoch 1, 3 epoch 2', true, 3],
  ['a higher epoch once the id is denied', '3 epoch 1 x, 3 epoch 2', true, 3],
  ['a higher epoch once the id is allowed', '3 epoch 1, 3 epoch 2 x', true, 3],
  ['another Sentinel at a configured address', '2 epoch 1 x, 2 epoch 2 y', true, 2],
  ['another Sentinel at a discovered address', '3 epoch 1 x, 3 epoch 2 y', true, 1],
  ['its later epoch', '3 epoch 1 x, 3 epoch 1 y, 3 epoch 2 y', true, 1],
  ['its epoch after it has named our master', '3 epoch 1 x, 3 epoch 1 y A, 3 epoch 2 y', true, 3],
  ['its switch of our master', '3 epoch 1 x, 3 epoch 1 y, 3 switches A B', true, 3],
  ['a lower epoch', '3 epoch 5, 3 epoch 0, 3 epoch 0', 'later', 1],
  ['a reset epoch', '3 epoch 5, 3 epoch 0, 3 epoch 0, 3 epoch 0, 3 epoch 1', true, 3],
  ['a late switch that was undone', '1 epoch 2, 3 finishing 1, 3 switches A B', true, 1],
  ['the same with equal epochs', '1 epoch 2, 3 finishing 2, 3 switches A B', true, 1],
  ['a late switch that the first has missed', '1 epoch 0, 3 finishing 1, 3 switches A B', true, 3],
  ['the switch after a late one', '1 epoch 1, 3 finishing 1, 3 switches B A, 3 switches A B', true, 3],
  ['a reply from before a switch', 'query, 3 switches A B, outdated A', true, 3],
  ['a reply that agrees with it', 'query, 3 switches A B, outdated B', false, 3],
  ['no reply during a missed switch', '3 epoch 1, query, 3 epoch 2, outdated', true, 3],
  ['a reply to a later query', '3 switches A B, query, outdated A', false, 3],
])('on the master A of Sentinel 1, judges %s', (_, events, asksAgain, first) => {
  const { result, order } = play(`1 names A, reached, role master, ${events}`);
  expect([result, order[0]]).toEqual([asksAgain, first]);
});
