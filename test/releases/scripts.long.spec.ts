import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { PROTOCOL_VERSION } from '../../libs/redis-lock/src/store/layout.js';
import { acquireScript } from '../../libs/redis-lock/src/store/redis/scripts/acquire.js';
import { inspectScript } from '../../libs/redis-lock/src/store/redis/scripts/inspect.js';
import { releaseScript } from '../../libs/redis-lock/src/store/redis/scripts/release.js';
import { renewScript } from '../../libs/redis-lock/src/store/redis/scripts/renew.js';
import { LockFixture } from '../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { LIBRARY, type Checkout } from './support/checkout.js';
import { describeLastRelease } from './support/last-release.js';
import { ScriptClient, type ScriptTexts } from './support/script-client.js';

const MINUTE = 60_000;

async function scriptsOf(release: Checkout): Promise<ScriptTexts> {
  const lua = (name: keyof ScriptTexts): Promise<string> =>
    readFile(join(release.workspace(LIBRARY), `dist/lua/${name}.lua`), 'utf8');
  return {
    acquire: await lua('acquire'),
    release: await lua('release'),
    renew: await lua('renew'),
    inspect: await lua('inspect'),
  };
}

describeWithRedisServer("Today's scripts, beside those of", () => {
  const fixture = LockFixture.use();

  // Scripts may change in how they do it. Where this fails, they differ in what they write or say, and the two versions may
  // not exclude each other any more: make the new script understand the old way, or raise PROTOCOL_VERSION
  // (store/layout.ts), and say so in the changelog.
  describeLastRelease((release) => {
    test('write, reply and publish the same (a difference needs a new PROTOCOL_VERSION)', async () => {
      const ours = {
        acquire: acquireScript.lua,
        release: releaseScript.lua,
        renew: renewScript.lua,
        inspect: inspectScript.lua,
      };
      expect(PROTOCOL_VERSION).toBe(1);
      const [before, now] = [await everythingOf(await scriptsOf(release), 'before'), await everythingOf(ours, 'now')];
      expect(now).toEqual(before);
      const steps = ['held', 'queued', 'granted', 'confirmed', 'unseen', 'passed on', 'resting', 'left'];
      expect(before.map(({ what }) => what)).toEqual(steps);
    });
  });

  /** The data in Redis and the reply after each step of a lock's life, without the values that vary between runs. */
  async function everythingOf(scripts: ScriptTexts, name: string): Promise<{ what: string; state: string[] }[]> {
    const prefix = `${fixture.prefix}-${name}`;
    const connect = (): Promise<ScriptClient> => ScriptClient.connect(fixture.server.url, prefix, scripts);
    const [a, b] = [await connect(), await connect()];
    for (const client of [a, b]) fixture.closeLater(() => client.close());
    const [m1, m2, m3, m4] = [a.nextMember(), b.nextMember(), b.nextMember(), a.nextMember()];
    const states: { what: string; state: string[] }[] = [];
    const plain = (value: unknown): string =>
      JSON.stringify(value)
        .replaceAll(prefix, '<prefix>')
        .replaceAll(a.instance, 'a')
        .replaceAll(b.instance, 'b')
        .replace(/\d{16}/g, '<token>')
        .replace(/\d{13}/g, '<ms>')
        // Leases, within what passes meanwhile.
        .replace(/(?<=[,:[])\d{3,6}(?=[,\]])/g, (ms) => `up to ${Math.ceil(Number(ms) / 5_000) * 5} s`);
    const note = async (what: string, ...answers: unknown[]): Promise<void> => {
      const state: string[] = answers.map(plain);
      for (const key of (await fixture.redis.keys(`${prefix}*`)).sort()) {
        const type = await fixture.redis.type(key);
        const content =
          type === 'hash'
            ? Object.entries(await fixture.redis.hgetall(key)).sort(([one], [other]) => (one < other ? -1 : 1))
            : type === 'zset'
              ? await fixture.redis.zrange(key, 0, -1, 'WITHSCORES')
              : await fixture.redis.get(key);
        state.push(plain([key, type, content, await fixture.redis.pttl(key)]));
      }
      state.push(plain([a.messages, b.messages]), plain(await a.inspect('order')));
      states.push({ what, state });
    };

    const held = await a.acquire('order', m1, MINUTE);
    const token = String(held[1]);
    await note('held', held, await a.acquire('order', m1, MINUTE));
    const queued = [await b.acquire('order', m2, MINUTE, '0'), await b.acquire('order', m3, MINUTE, '0')];
    await note('queued', ...queued);
    const released = await a.release('order', m1, token);
    await waitFor(() => b.messages.length === 1);
    await note('granted', released, await b.acquire('order', m2, MINUTE, '0'));
    const granted = b.grantTo(m2) ?? '';
    await note('confirmed', await b.renew('order', `${m2}/${granted}`, MINUTE));
    const unseen = await a.acquire('order', m1, MINUTE, '0', '!');
    await note('unseen', unseen, await a.release('order', m1, ''));
    const passedOn = await b.release('order', m2, granted, 0, { member: m4, leaseMs: MINUTE });
    await waitFor(() => b.messages.length === 2);
    await note('passed on', passedOn);
    const last = b.grantTo(m3) ?? '';
    await b.renew('order', `${m3}/${last}`, MINUTE);
    await note('resting', await b.release('order', m3, last, MINUTE), await b.renew('order', `${m3}/${last}`, MINUTE));
    await note('left', await a.release('order', m4, ''), await a.release('order', m1, token));
    return states;
  }
});
