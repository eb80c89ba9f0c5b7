import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Redis, RedisOptions } from 'ioredis';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Redis6 } from 'ioredis6';
import { FailoverListener, listenerOptions } from './failover-listener.js';
import { SentinelTrust } from './sentinel-trust.js';

describe('A listener for failovers', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  test.each<[string, RedisOptions['retryStrategy'], unknown]>([
    ['the default of ioredis 5', new Redis5({ lazyConnect: true }).options.sentinelReconnectStrategy, 1_500],
    ['the default of ioredis 6', new Redis6({ lazyConnect: true }).options.sentinelReconnectStrategy, 1_500],
    ["the user's minute", () => 60_000, 60_000],
    [
      "the user's constant",
      function () {
        return 100;
      },
      100,
    ],
    [
      "the user's backoff",
      function (times) {
        return times * 20_000;
      },
      60_000,
    ],
    ['no strategy', null, undefined],
  ])('reconnects with %s', (_, sentinelReconnectStrategy, ms) => {
    expect(listenerOptions({ sentinelReconnectStrategy } as RedisOptions).retryStrategy?.(3)).toBe(ms);
  });

  /** A client whose Sentinel reports these epochs in turn. Undefined stands for an error. */
  function clientWith(epochs: (string | undefined)[]) {
    return Object.assign(new EventEmitter(), {
      announced: 0,
      call: async (_: string, question: string) => {
        const epoch = question === 'master' && epochs.shift();
        if (!epoch) throw new Error('NOPERM');
        return ['name', 'locks', 'config-epoch', epoch];
      },
      disconnect: jest.fn(),
      subscribe: async () => 1,
    });
  }

  function trustOnMaster() {
    const trust = new SentinelTrust([]);
    trust.onMasterNamed({}, 'a 1');
    return trust;
  }

  function listenerOf(open: (sentinel: { port?: number }) => object, trust = trustOnMaster(), onFailover = () => {}) {
    const owner = { open: open as () => Redis, onFailover, onPromoting: jest.fn(), onDenied: jest.fn() };
    return Object.assign(new FailoverListener('locks', trust, owner), { reports: owner });
  }

  function listener(epochs: (string | undefined)[]) {
    const client = clientWith(epochs);
    listenerOf(
      () => client,
      undefined,
      () => client.announced++,
    ).listenTo([{}]);
    client.emit('ready');
    return client;
  }

  test.each([
    ['has the same one', ['1', '1'], 0, 0],
    ['has a higher one', ['9', '10', '10'], 1, 0],
    ['has a higher one after an error', ['0', undefined, '1'], 1, 0],
    ['comes back with old state twice, and catches up', ['1', '0', '0', '1', '0', '1'], 0, 3],
    ['has been reset, and then has a higher one', ['5', '0', '0', '0', '1'], 1, 2],
    ['was down at first, and may have old state', [undefined, '1'], 0, 0],
  ])(
    'announces a higher epoch, and reconnects after a lower one: the Sentinel %s',
    async (_, epochs, announced, reconnects) => {
      const client = listener(epochs);
      while (epochs.length > 0) {
        for (const event of ['reconnecting', 'ready']) client.emit(event, 1_500);
        await jest.advanceTimersByTimeAsync(0);
      }
      expect([client.announced, client.disconnect.mock.calls]).toEqual([
        announced,
        Array.from({ length: reconnects }, () => [true]),
      ]);
    },
  );

  test("stays with a Sentinel that has a lower epoch if the delay is the user's", async () => {
    const client = listener(['1', '0']);
    for (const event of ['reconnecting', 'ready']) client.emit(event, 60_000);
    await jest.advanceTimersByTimeAsync(0);
    expect([client.announced, client.disconnect.mock.calls]).toEqual([0, []]);
  });

  test.each([
    ['locks', 249, 0],
    ['locks', 250, 1],
    ['locks2', 250, 0],
  ])('after a promotion in the group %s and %d ms, has announced %d failovers', async (name, ms, announced) => {
    const client = listener(['0']);
    client.emit('message', '+promoted-slave', `slave b:1 b 1 @ ${name} a 1`);
    await jest.advanceTimersByTimeAsync(ms);
    expect(client.announced).toBe(announced);
  });

  test.each([
    ['locks', 1],
    ['locks2', 0],
  ])('after a switch in the group %s, has announced %d failovers', (name, announced) => {
    const client = listener(['0']);
    client.emit('message', '+switch-master', `${name} a 1 b 1`);
    expect(client.announced).toBe(announced);
  });

  test.each([
    ['locks a 1', [[false]]],
    ['locks2 a 1', []],
    ['locks c 1', []],
  ])('after a replica of "%s" is selected, has reported %j', (master, calls) => {
    const client = clientWith([]);
    const failovers = listenerOf(() => client);
    failovers.listenTo([{}]);
    client.emit('message', '+selected-slave', `slave b:1 b 1 @ ${master}`);
    expect(failovers.reports.onPromoting.mock.calls).toEqual(calls);
  });

  test.each([
    ['NOPERM No permissions to access a channel', [[['+promoted-slave', '+selected-slave']]]],
    ['Connection is closed.', []],
  ])('after subscriptions have failed with "%s", has reported %j', async (message, calls) => {
    const subscribe = async (channel: string) => channel === '+switch-master' || Promise.reject(new Error(message));
    const client = Object.assign(clientWith([]), { subscribe });
    const failovers = listenerOf(() => client);
    failovers.listenTo([{}]);
    client.emit('ready');
    await jest.advanceTimersByTimeAsync(0);
    expect(failovers.reports.onDenied.mock.calls).toEqual(calls);
  });

  test.each([
    ['+switch-master', 'locks old 1 new 2', 'onSwitched'],
    ['+promoted-slave', 'slave new:2 new 2 @ locks old 1', 'onPromoted'],
  ] as const)('reports the Sentinel and both masters of %s', (channel, text, method) => {
    const [client, trust] = [clientWith(['0']), trustOnMaster()];
    const judged = jest.spyOn(trust, method);
    listenerOf(() => client, trust).listenTo([{ port: 3 }]);
    client.emit('message', channel, text);
    jest.runAllTimers();
    expect(judged.mock.calls).toMatchObject([[{ sentinel: { port: 3 } }, 'new 2', 'old 1']]);
  });

  test.each([
    ['reconf_slaves', true],
    ['wait_promotion', false],
  ])('reports the state of each Sentinel in the step %s of a failover', async (step, isFinishing) => {
    const fields = ['ip', 'a', 'port', '1', 'config-epoch', '2', 'failover-state', step];
    const call = async (_: string, question: string) => (question === 'myid' ? 'x' : fields);
    const [client, trust] = [Object.assign(clientWith([]), { call }), trustOnMaster()];
    const judged = jest.spyOn(trust, 'onListening');
    const failovers = listenerOf(() => client, trust);
    failovers.listenTo([{}, {}]);
    client.emit('ready');
    await jest.advanceTimersByTimeAsync(0);
    const state = { id: 'x', master: 'a 1', epoch: 2, isFinishing };
    expect(judged.mock.calls).toMatchObject([true, false].map((isFirst) => [{ isFirst }, state, false]));
    expect(failovers.reports.onPromoting.mock.calls).toEqual(isFinishing ? [] : [[true], [true]]);
  });

  test.each(['ready', 'close'])("listens through the previous client until the next one's %s event", async (event) => {
    const [previous, next, onFailover] = [clientWith(['0']), clientWith(['0']), jest.fn()];
    const failovers = listenerOf(({ port }) => [previous, next][port!]!, undefined, onFailover);
    for (const port of [0, 1]) failovers.listenTo([{ port }]);
    previous.emit('message', '+switch-master', 'locks a 1 b 1');
    previous.emit('message', '+promoted-slave', 'slave c:1 c 1 @ locks a 1');
    next.emit(event);
    await jest.advanceTimersByTimeAsync(250);
    expect([onFailover, previous.disconnect, next.disconnect].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
  });
});
