import { expect, test } from '@jest/globals';
import { LockArgumentError, LockShutdownError, type Election, type ElectionOptions } from 'nestjs-redis-lock';
import { ElectionFixture } from './election-fixture.js';
import { recordEvents } from '../../support/outcomes.js';
import { describeWithRedisServer } from '../../support/redis.js';

describeWithRedisServer('The end of an election', () => {
  const fixture = ElectionFixture.use();

  test('on close() notifies the leader, lets it acquire other locks, and elects the next candidate at once', async () => {
    const client = fixture.client({ shutdown: { drain: '30s' } });
    const a = fixture.candidate('a', client, {
      onRevoked: async () => client.run('farewell', () => fixture.history.push('farewell')),
    });
    await fixture.happened('a elected');
    const waiting = fixture.candidate('waiting', client);
    const b = fixture.candidate('b');
    await fixture.queued(1);
    await client.close();
    await fixture.happened('b elected');
    expect(fixture.history).toEqual(['a elected', 'a shutdown', 'farewell', 'b elected']);
    expect([a.isLeader, waiting.isLeader, b.isLeader]).toEqual([false, false, true]);
    await Promise.all([a.stop(), waiting.stop()]);
    expect(() => fixture.candidate('late', client)).toThrow(LockShutdownError);
    await b.stop();
    await fixture.expectNothingLeft();
  });

  test('on close() is forced by the drain if the leader does not finish its work', async () => {
    const client = fixture.client({ shutdown: { drain: '200ms' } });
    const lost = recordEvents(client, 'lost');
    fixture.candidate('a', client, { onElected: async () => new Promise(() => {}) });
    await fixture.happened('a elected');
    await client.close();
    expect(fixture.history).toEqual(['a elected', 'a shutdown']);
    expect(lost).toMatchObject([{ key: 'scheduler', reason: 'shutdown' }]);
    expect(await fixture.isFree('scheduler')).toBe(true);
  });

  const wrong: [what: string, options: object, names: string][] = [
    ['no onElected', {}, 'onElected'],
    ['onRevoked is no function', { onElected: () => 1, onRevoked: 7 }, 'onRevoked'],
    ['wait', { onElected: () => 1, wait: '1s' }, 'wait'],
    ['a ttl of 0', { onElected: () => 1, ttl: 0 }, 'ttl'],
  ];
  test.each(wrong)(
    'never comes for invalid options, which throw a LockArgumentError that names them: %s',
    (_, options, name) => {
      const elect = (): Election => fixture.client().elect('scheduler', options as ElectionOptions);
      expect(elect).toThrow(LockArgumentError);
      expect(elect).toThrow(`"${name}"`);
    },
  );

  test('comes at the end of an await using block', async () => {
    {
      await using a = fixture.candidate('a');
      await fixture.happened('a elected');
      expect(a.isLeader).toBe(true);
    }
    expect(fixture.history).toEqual(['a elected', 'a stopped']);
    await fixture.expectNothingLeft();
  });
});
