// Redis lets no key expire while a script runs, but Kvrocks does. This imitates that before each command in turn.
import { describe, expect, test } from '@jest/globals';
import { acquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/acquire.js';
import { claimScript } from '../../../libs/redis-lock/src/store/redis/scripts/claim.js';
import { describeScript } from '../../../libs/redis-lock/src/store/redis/scripts/describe.js';
import { finishScript } from '../../../libs/redis-lock/src/store/redis/scripts/finish.js';
import { forceScript } from '../../../libs/redis-lock/src/store/redis/scripts/force.js';
import { inspectScript } from '../../../libs/redis-lock/src/store/redis/scripts/inspect.js';
import { handOffScript, joinScript } from '../../../libs/redis-lock/src/store/redis/scripts/join.js';
import { releaseScript } from '../../../libs/redis-lock/src/store/redis/scripts/release.js';
import { renewScript } from '../../../libs/redis-lock/src/store/redis/scripts/renew.js';
import type { Script } from '../../../libs/redis-lock/src/store/redis/scripts/script.js';
import { shareAcquireScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/acquire.js';
import {
  shareReduceScript,
  shareReleaseScript,
} from '../../../libs/redis-lock/src/store/redis/scripts/shares/release.js';
import { shareRenewScript } from '../../../libs/redis-lock/src/store/redis/scripts/shares/renew.js';
import { releaseScript as redlockRelease } from '../../../libs/redis-lock/src/store/redlock/scripts/release.js';
import { renewScript as redlockRenew } from '../../../libs/redis-lock/src/store/redlock/scripts/renew.js';
import { tokenScript } from '../../../libs/redis-lock/src/store/redlock/scripts/token.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { MINUTE, StoreFixture } from './store-fixture.js';

type Call = readonly [script: Omit<Script<never, unknown>, 'args'>, ...args: (string | number)[]];

const TOKEN = `${Date.now()}000`;
const OWNER = `a#1/${TOKEN}`;
const LONGER = 60 * MINUTE;
const NO_DEADLINE = Number.MAX_SAFE_INTEGER;

/** The fields of a plain lock, given when its leases end. */
const LOCKS: Record<string, (ends: number) => object> = {
  'a held lock': (ends) => ({ [OWNER]: ends }),
  'a grant': (ends) => ({ [OWNER]: ends, '@until': ends }),
  'a joined lock': (ends) => ({ [OWNER]: `${ends}.0`, [`c#1/${TOKEN}`]: ends, '@holds': 2 }),
  'a cooldown': () => ({ '@rest': OWNER }),
};

const CALLS: Record<string, Call> = {
  acquire: [acquireScript, 'b#1', LONGER, NO_DEADLINE],
  'acquire or queue': [acquireScript, 'b#1', LONGER, NO_DEADLINE, '0', '!'],
  claim: [claimScript, 'b#1', LONGER, NO_DEADLINE, '0', '!'],
  finish: [finishScript, OWNER, 'result', MINUTE],
  renew: [renewScript, OWNER, LONGER],
  release: [releaseScript, 'a#1', TOKEN, 0],
  'release to a successor': [releaseScript, 'a#1', TOKEN, 0, 'b#1', LONGER, '0', '!'],
  leave: [releaseScript, 'a#1', '', 0],
  join: [joinScript, 'b#1', TOKEN, LONGER],
  'hand off': [handOffScript, 'a#1', TOKEN, LONGER],
  inspect: [inspectScript],
  describe: [describeScript],
  force: [forceScript, 'a#1', 'operator'],
};

const SHARE_CALLS: Record<string, Call> = {
  acquire: [shareAcquireScript, 'b#1', LONGER, NO_DEADLINE, 1, 4],
  renew: [shareRenewScript, OWNER, 2, LONGER],
  reduce: [shareReduceScript, OWNER, 2],
  release: [shareReleaseScript, 'a#1', TOKEN, 2, 0],
  inspect: [inspectScript],
  describe: [describeScript],
};

const REDLOCK_CALLS: Record<string, Call> = {
  renew: [redlockRenew, OWNER, LONGER],
  token: [tokenScript, 'a#1', Number(TOKEN) + 1],
  'release with a cooldown': [redlockRelease, 'a#1', TOKEN, LONGER],
};

/** The lock has 1 ms left, and expires before the nth command, unless the script has replaced its expiry by then. */
function expiringBefore(nth: number, lua: string): string {
  return `
    local server, commands, isDue = redis, 0, true
    local function wrap(call)
      return function(name, ...)
        commands = commands + 1
        if commands == ${nth} and isDue then server.call('DEL', KEYS[1]) end
        isDue = isDue and server.call('EXISTS', KEYS[1]) == 1
        if isDue and (...) == KEYS[1] then
          if name == 'PTTL' then return 1 end
          if name == 'PEXPIRE' then isDue = false end
        end
        return call(name, ...)
      end
    end
    local redis = {call = wrap(server.call), pcall = wrap(server.pcall)}
    local reply = (function() ${lua} end)()
    return {commands, reply}`;
}

describeWithRedis('A script whose lock expires between two of its commands', () => {
  const fixture = StoreFixture.use();
  const key = (name: string) => `${fixture.prefix}:${name}`;

  /** What is stored must be a valid lock that agrees with the reply, or nothing. */
  async function findFaults([script, ...args]: Call, write: (ends: number) => Promise<unknown>): Promise<string[]> {
    const { redis } = fixture;
    const faults: string[] = [];
    for (let nth = 1; ; nth++) {
      await redis.del(['lock', 'queue', 'members', 'answer'].map(key));
      await write(Date.now() + MINUTE);
      await redis.pexpire(key('lock'), MINUTE);
      const ran = await redis.eval(
        expiringBefore(nth, script.lua),
        script.keys.length,
        ...script.keys.map(key),
        ...args,
      );
      const [commands, raw] = ran as [number, unknown];
      const reply = JSON.stringify(script.read(raw, args as never));
      const left = await redis.pttl(key('lock'));
      const isLock = await redis.eval(inspectScript.lua, 2, key('lock'), key('queue')).then(
        () => true,
        () => false,
      );
      const isPromised = /^true$|"acquired"|"renewed"/.test(reply);
      if (!isLock || (isPromised && left < 0)) faults.push(`before command ${nth}: ${reply}, but PTTL ${left}`);
      if (nth > commands) return faults;
    }
  }

  describe.each(Object.entries(LOCKS))('%s', (_, fields) => {
    test.each(Object.entries(CALLS))('%s', async (_name, call) => {
      expect(await findFaults(call, async (ends) => fixture.redis.hset(key('lock'), fields(ends)))).toEqual([]);
    });
  });

  test.each(Object.entries(REDLOCK_CALLS))('a lock on a Redlock server: %s', async (_, call) => {
    expect(await findFaults(call, async (ends) => fixture.redis.hset(key('lock'), OWNER, ends))).toEqual([]);
  });

  test.each(Object.entries(SHARE_CALLS))('a lock with shares and one holder: %s', async (_, call) => {
    const write = async (ends: number) => {
      await fixture.redis.zadd(key('lock'), ends, `${OWNER}*2`);
      await fixture.redis.hset(key('members'), 'a#1', `${OWNER}*2`, '@used', 2);
    };
    expect(await findFaults(call, write)).toEqual([]);
  });

  test.each(Object.entries(SHARE_CALLS))('a lock with shares: %s', async (_, call) => {
    const write = async (ends: number) => {
      await fixture.redis.zadd(key('lock'), ends, `${OWNER}*2`, ends, `c#1/${TOKEN}`);
      await fixture.redis.hset(key('members'), '@used', 3);
    };
    expect(await findFaults(call, write)).toEqual([]);
  });
});
