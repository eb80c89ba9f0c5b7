import { describe, expect, test } from '@jest/globals';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { waitFor } from '../support/time/wait-for.js';
import { describeWithTerminal, Terminal } from './support/terminal.js';

const SHOW_CURSOR = '\x1b[?25h\x1b[?1049l';

describeWithTerminal('In a terminal', () => {
  const fixture = LockFixture.use();

  function run(args: readonly string[], options?: Parameters<typeof Terminal.run>[1]): Terminal {
    const terminal = Terminal.run([...args, '--url', fixture.server.url, '--prefix', fixture.prefix], options);
    fixture.closeLater(() => terminal.kill());
    return terminal;
  }

  test('watch follows the locks, sorts them by age, and restores the terminal', async () => {
    const held = await fixture.client().acquire('order:7');
    const terminal = run(['watch', '--interval', '100ms']);
    await terminal.shows(/1 locked, by waiting[^]*order:7/);
    terminal.type('a');
    await terminal.shows(/by age/);
    await held.release();
    await terminal.shows(/Nothing is locked/);
    terminal.type('q');
    expect(await terminal.exit()).toBe(0);
    expect(terminal.shown).toContain(SHOW_CURSOR);
  });

  test('watch keeps running while Redis is unreachable', async () => {
    await fixture.client().acquire('order:7');
    const terminal = run(['watch', '--interval', '100ms', '--timeout', '2s']);
    await terminal.shows(/order:7/);
    fixture.server.pause();
    await terminal.shows(/Locks unknown[^]*(no response|timed out|unreachable|did not respond)/i);
    fixture.server.resume();
    const { length } = terminal.shown;
    await terminal.shows(/1 locked, by waiting/, length);
    terminal.type('\x03');
    expect(await terminal.exit()).toBe(0);
    expect(terminal.shown).toContain(SHOW_CURSOR);
  });

  test('release shows the holder and the consequences, and changes nothing if the user declines', async () => {
    await fixture.client().acquire('order:7');
    const terminal = run(['release', 'order:7']);
    await terminal.shows(new RegExp(`:${process.pid} [^]*two callers run at the same time[^]*Take order:7 away\\? `));
    terminal.type('n\n');
    expect(await terminal.exit()).toBe(1);
    expect(await fixture.isFree('order:7')).toBe(false);
  });

  test('release force-releases the lock if the user confirms', async () => {
    await fixture.client().acquire('order:7');
    const terminal = run(['release', 'order:7']);
    await terminal.shows(/Take order:7 away\? /);
    terminal.type('y\n');
    expect(await terminal.exit()).toBe(0);
    expect(await fixture.isFree('order:7')).toBe(true);
  });

  test('release leaves the lock to a caller that acquired it during the prompt', async () => {
    const first = await fixture.client().acquire('order:7');
    const terminal = run(['release', 'order:7']);
    await terminal.shows(/Take order:7 away\? /);
    await first.release();
    const second = await fixture.client().acquire('order:7');
    terminal.type('y\n');
    expect(await terminal.exit()).toBe(1);
    expect(terminal.shown).toContain('Nothing was released: order:7 has changed in the meantime.');
    expect(await fixture.holds('order:7')).toEqual([expect.stringContaining(String(second.fencingToken))]);
  });

  test('release leaves the lock to a caller that acquired it when a cooldown ended during the prompt', async () => {
    await fixture.client().run('order:7', () => undefined, { minHold: '10m' });
    const terminal = run(['release', 'order:7']);
    await terminal.shows(/Take order:7 away\? /);
    await fixture.redis.del(fixture.redisKey('order:7'));
    const next = await fixture.client().acquire('order:7');
    terminal.type('y\n');
    expect(await terminal.exit()).toBe(1);
    expect(await fixture.holds('order:7')).toEqual([expect.stringContaining(String(next.fencingToken))]);
  });

  describe.each([
    ['a lock', {}],
    ['a semaphore', { permits: 2 }],
  ])('release of the cooldown of %s', (_, options) => {
    const coolDown = async (minHold: number): Promise<void> =>
      fixture.client().run('order:7', () => undefined, { ...options, minHold });

    test('ends it if the user confirms', async () => {
      await coolDown(600_000);
      const terminal = run(['release', 'order:7']);
      await terminal.shows(/Take order:7 away\? /);
      terminal.type('y\n');
      expect(await terminal.exit()).toBe(0);
      expect(terminal.shown).toContain('Ended the minHold cooldown of order:7.');
      expect(await fixture.isFree('order:7')).toBe(true);
    });

    test('spares one that began during the prompt', async () => {
      await coolDown(600_000);
      const terminal = run(['release', 'order:7']);
      await terminal.shows(/Take order:7 away\? /);
      await fixture.client().forceRelease('order:7');
      await coolDown(3_600_000);
      terminal.type('y\n');
      expect(await terminal.exit()).toBe(1);
      expect(await fixture.isFree('order:7')).toBe(false);
    });
  });

  test.each([
    ['ends the hand-off that it has shown', false],
    ['spares a hand-off that began during the prompt', true],
  ])('release %s', async (_, isReplaced) => {
    const client = fixture.client();
    const handOff = async (): Promise<string> => client.run('order:7', (lock) => lock.serialize({ keep: '10m' }));
    const first = await handOff();
    const terminal = run(['release', 'order:7']);
    await terminal.shows(/Take order:7 away\? /);
    if (isReplaced) await (await client.join(first)).release().then(handOff);
    terminal.type('y\n');
    expect([await terminal.exit(), await fixture.isFree('order:7')]).toEqual([Number(isReplaced), !isReplaced]);
  });

  test("release says that a waiter's removal can fail several callers", async () => {
    const client = fixture.client();
    await fixture.client().acquire('order:7');
    client.acquire('order:7', { wait: '1m' }).catch(() => undefined);
    await waitFor(async () => (await client.inspect('order:7')).waiting === 1, { what: 'the caller is queued' });
    const { waiters } = await client.inspect('order:7');
    const terminal = run(['release', 'order:7', '--member', waiters[0]?.member ?? '']);
    await terminal.shows(/Take order:7 away from/);
    expect(terminal.shown).toContain('it stands for all callers in its process');
    expect(terminal.shown).not.toContain('next waiter');
  });

  test('release says that readers lose the lock together', async () => {
    await fixture.client().acquire('order:7', { mode: 'read' });
    const terminal = run(['release', 'order:7']);
    await terminal.shows(/Take order:7 away\? /);
    expect(terminal.shown).toContain('all readers of its process that entered together');
  });

  test('release --member leaves the lock to a waiter that acquired it during the prompt', async () => {
    const client = fixture.client();
    const first = await client.acquire('order:7');
    const waiting = fixture.client().acquire('order:7', { wait: '1m' });
    await waitFor(async () => (await client.inspect('order:7')).waiting === 1);
    const { waiters } = await client.inspect('order:7');
    const terminal = run(['release', 'order:7', '--member', waiters[0]?.member ?? '']);
    await terminal.shows(/Take order:7 away from /);
    await first.release();
    const second = await waiting;
    terminal.type('y\n');
    expect(await terminal.exit()).toBe(1);
    expect(await fixture.holds('order:7')).toEqual([expect.stringContaining(String(second.fencingToken))]);
  });

  test('inspect never shortens a member, which release --member needs', async () => {
    await fixture.client().acquire('order:7');
    const [holder = ''] = await fixture.holds('order:7');
    const terminal = run(['inspect', 'order:7', '--no-color'], { columns: 80 });
    expect(await terminal.exit()).toBe(0);
    expect(terminal.shown).toContain(`\n  ${holder.split('/')[0]}\r\n`);
  });

  test('list fits the width, and has colours unless they are turned off', async () => {
    await fixture.client().acquire(`order:${'7'.repeat(100)}`);
    const narrow = run(['list'], { columns: 50 });
    expect(await narrow.exit()).toBe(0);
    expect(narrow.shown).toContain('\x1b[2m');
    expect(narrow.shown).toMatch(/^order:7+… /m);
    const plain = run(['list', '--no-color'], { columns: 50 });
    const quiet = run(['list'], { columns: 50, env: { NO_COLOR: '1' } });
    await Promise.all([plain.exit(), quiet.exit()]);
    expect(plain.shown).not.toContain('\x1b');
    expect(quiet.shown).not.toContain('\x1b');
    const widths = plain.shown
      .trim()
      .split('\r\n')
      .map(({ length }) => length);
    expect(widths).toHaveLength(2);
    expect(Math.max(...widths)).toBeLessThanOrEqual(50);
  });
});
