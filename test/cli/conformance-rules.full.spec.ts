import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { ServerConnection } from '../../libs/redis-lock/src/cli/conformance/test-lock.js';
import { checkFeature, type Masters } from '../../libs/redis-lock/src/cli/conformance/check-feature.js';
import { FEATURES } from '../../libs/redis-lock/src/cli/conformance/features/index.js';
import { readProtocol } from '../../libs/redis-lock/src/cli/conformance/published-scripts.js';
import { Server } from '../../libs/redis-lock/src/cli/doctor/server.js';
import { slotOf } from '../../libs/redis-lock/src/store/redis/cluster/hash-slots.js';
import { describeWithRedis, redisOptions, uniquePrefix } from '../support/servers/redis.js';
import { FAULTS, onBrokenServer } from './support/faults.js';

describeWithRedis('Each rule of the protocol', () => {
  const rules = FEATURES.flatMap((feature) =>
    Object.entries(feature.rules).map(([rule, run]) => ({ feature, rule, run })),
  );
  const { scripts } = readProtocol();
  const prefix = uniquePrefix();
  let server: Server;

  beforeAll(async () => {
    server = await Server.connect(redisOptions(), 10_000);
  });

  afterAll(async () => server.close());

  test('has a fault that breaks it', () => {
    expect(Object.keys(FAULTS)).toEqual(rules.map(({ rule }) => rule));
  });

  test.each(rules)('detects a server that breaks it: $rule', async ({ feature, rule, run }) => {
    const fault = FAULTS[rule] ?? { expectedMessage: 'There is no fault' };
    const { commands = {}, others } = fault;
    const script = scripts[fault.script ?? ''];
    const broken = script && { [fault.script ?? '']: { ...script, lua: onBrokenServer(script.lua, fault) } };
    const master: ServerConnection = {
      slot: feature.only === 'cluster' ? slotOf('1') : undefined,
      capabilities: { ...server.capabilities, perSlot: feature.only === 'cluster' },
      call: async (command, ...args) => (commands[command] ? commands[command]() : server.call(command, ...args)),
      connectAgain: async () => server.connectAgain(),
      timeoutMs: server.timeoutMs,
      subscribe: async (channel, onMessage) => server.subscribe(channel, onMessage),
    };
    const masters: Masters = [master, ...(others?.(master) ?? [])];
    const result = await checkFeature({ ...feature, rules: { [rule]: run } }, masters, prefix, {
      ...scripts,
      ...broken,
    });
    expect(result.broken).toEqual([
      expect.objectContaining({ rule, why: expect.stringContaining(fault.expectedMessage) }),
    ]);
  });

  test('leaves no keys behind, whether or not the server breaks it', async () => {
    expect(await server.call('KEYS', `${prefix}*`)).toEqual([]);
  });
});
