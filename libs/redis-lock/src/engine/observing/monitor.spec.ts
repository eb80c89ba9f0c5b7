import { describe, expect, test } from '@jest/globals';
import { LockBusyError } from 'nestjs-redis-lock/core';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { rejection } from '../../../../../test/support/assertions/outcomes.js';
import { RecordedTelemetry } from '../../../../../test/support/doubles/recorded-telemetry.js';

describe('Telemetry', () => {
  const fixture = MemoryFixture.use();

  test('receives the events of an uncontended lock', async () => {
    const telemetry = new RecordedTelemetry();
    const { client } = fixture.client({ telemetry });
    expect(await client.run('order:7', () => 'paid')).toBe('paid');
    expect(telemetry.heard).toEqual([
      'order:7 acquired immediate, as order:<> (lock)',
      'order:7 runs',
      'order:7 released',
    ]);
    await client.close();
    expect(telemetry.heard.at(-1)).toBe('closed');
  });

  test('receives the waits of callers behind another process and behind each other', async () => {
    const telemetry = new RecordedTelemetry();
    const theirs = await fixture.heldElsewhere('report');
    const { client } = fixture.client({ telemetry });
    const locks = fixture.queue(client, 'report', [{}, {}]);
    await fixture.pass(10);
    expect(telemetry.heard).toEqual(['report waits', 'report waits']);
    await theirs.release();
    await fixture.pass(10);
    await locks[0]?.release();
    await fixture.pass(10);
    expect(telemetry.heard.slice(2)).toEqual([
      'report acquired queued, as report (lock)',
      'report released',
      'report acquired handed_over, as report (lock)',
    ]);
  });

  test('learns whether a caller expected a busy lock', async () => {
    const telemetry = new RecordedTelemetry();
    await fixture.heldElsewhere('report');
    const { client } = fixture.client({ telemetry });
    expect(await client.tryAcquire('report')).toBeNull();
    expect(await client.tryRun('report', () => 1)).toEqual({ ran: false, reason: 'busy' });
    expect(await rejection(client.acquire('report', { wait: 0 }))).toBeInstanceOf(LockBusyError);
    expect(telemetry.heard).toEqual([
      'report refused LOCK_BUSY, as expected',
      'report refused LOCK_BUSY, as expected',
      'report refused LOCK_BUSY',
    ]);
  });

  test('receives one refusal for several keys', async () => {
    const telemetry = new RecordedTelemetry();
    await fixture.heldElsewhere('b');
    const { client } = fixture.client({ telemetry });
    await rejection(client.acquire(['a', 'b'], { wait: 0 }));
    expect(telemetry.heard).toEqual([
      'a acquired immediate, as a (lock)',
      'b dropped',
      'a released',
      'b refused LOCK_BUSY',
    ]);
  });

  test('sees a nested call as part of the enclosing lock', async () => {
    const telemetry = new RecordedTelemetry();
    const { client } = fixture.client({ telemetry });
    await client.run('a', async () => client.run('a', () => undefined));
    expect(telemetry.heard).toEqual(['a acquired immediate, as a (lock)', 'a runs', 'a released']);
  });

  test('receives the loss of a lock', async () => {
    const telemetry = new RecordedTelemetry();
    const { client } = fixture.client({ telemetry });
    await client.acquire('a', { renew: false, ttl: '1s' });
    await fixture.pass(1_100);
    expect(telemetry.heard.slice(1)).toEqual(['a lost expired']);
    expect(fixture.warnings).toEqual([
      expect.stringMatching(/was lost: its lease expired.* It was held for \d+ ms\.$/),
    ]);
  });
});

describe('Telemetry that throws', () => {
  const fixture = MemoryFixture.use();
  const fail = (): never => {
    throw new Error('full disk');
  };

  test('does not affect the lock, and is logged once', async () => {
    const { client } = fixture.client({
      telemetry: {
        observe: () => ({
          acquiring: () => ({ waiting: fail, refused: fail, acquired: () => ({ run: fail, ended: fail }) }),
          closed: fail,
        }),
      },
    });
    expect(await client.run('a', () => 'done')).toBe('done');
    await client.acquire('a');
    expect(await client.tryAcquire('a')).toBeNull();
    expect(fixture.warnings).toEqual([
      expect.stringMatching(/^\[LISTENER_FAILED\] Lock telemetry threw: Error: full disk/),
    ]);
  });

  test('has its rejections logged if it is async, and the work runs once', async () => {
    let runs = 0;
    const later = async <T>(work: () => T): Promise<T> => Promise.resolve().then(work);
    const ended: () => unknown = async () => Promise.reject(new Error('away'));
    const { client } = fixture.client({
      telemetry: {
        observe: () => ({
          acquiring: () => ({
            acquired: () => ({
              run: later as <T>(work: () => T) => T,
              ended,
            }),
          }),
        }),
      },
    });
    expect(await client.run('a', async () => ++runs)).toBe(1);
    await fixture.pass(10);
    expect(runs).toBe(1);
    expect(fixture.warnings).toEqual([expect.stringMatching(/^\[LISTENER_FAILED\] Lock telemetry threw: Error: away/)]);
  });

  test('runs the work once, and passes on its error', async () => {
    let runs = 0;
    const run = <T>(work: () => T): T => {
      work();
      return fail();
    };
    const { client } = fixture.client({
      telemetry: { observe: () => ({ acquiring: () => ({ acquired: () => ({ run }) }) }) },
    });
    expect(await client.run('a', () => ++runs)).toBe(1);
    const bug = new Error('a bug in the work');
    const work = (): never => {
      runs++;
      throw bug;
    };
    expect(await rejection(client.run('a', work))).toBe(bug);
    expect(runs).toBe(2);
  });
});
