import { EVICTION_REMEDY, parseEvictionPolicy } from '../../../store/redis/server/server-info.js';
import { checkServerVersion } from '../../../store/redis/server/version-check.js';
import { durationText } from '../../output/duration-text.js';
import { DEFAULTS } from '../../../client/options/option-table.js';
import { fail, pass, skip, warn, type Check } from '../check.js';

/** From this clock skew on, logs and the ticks of cron jobs are visibly off, in ms. */
const MAX_CLOCK_SKEW_MS = 1_000;

/** A timeout should be at least this many times the p99 round trip. */
const COMMAND_MARGIN = 10;
const NODE_MARGIN = 2;

const version: Check = {
  name: 'version',
  perServer: async (server, { prefix }) => {
    const redis = await server.info('server', 'redis_version');
    if (redis === undefined) return skip('INFO does not report a version');
    const call = server.call.bind(server);
    const tooOld = await checkServerVersion(`redis_version:${redis}`, { prefix, slot: server.slot, call });
    if (tooOld !== undefined) return fail(tooOld, 'Upgrade it, or use another server for the locks.');
    for (const name of ['Valkey', 'Kvrocks']) {
      const own = await server.info('server', `${name.toLowerCase()}_version`);
      if (own !== undefined) return pass(`${name} ${own}`);
    }
    return pass(`Redis ${redis}`);
  },
};

const role: Check = {
  name: 'role',
  perServer: async (server, { topology }) => {
    const mode = (await server.info('server', 'redis_mode')) ?? (await server.info('server', 'server_mode'));
    if (mode === 'sentinel') {
      return fail('This is a Sentinel, which holds no locks', 'Pass it with --sentinel and --master-name.');
    }
    const { perSlot, redirects } = server.capabilities;
    if (topology !== 'cluster' && (redirects || (mode === 'cluster' && !perSlot))) {
      const remedy = topology === 'redlock' ? 'Redlock needs standalone servers.' : 'Connect to it as a Cluster.';
      return fail('This is a Cluster node', remedy);
    }
    if (mode !== 'cluster' && topology === 'cluster' && !perSlot) {
      return fail('This Redis is not a Cluster', 'Use --url here, and a URL instead of { cluster: … } in your app.');
    }
    const serverRole = await server.requiredInfo('replication', 'role');
    return serverRole === 'slave'
      ? fail('This is a replica, which cannot grant locks', 'Connect to its master, or through the Sentinels.')
      : pass(perSlot && topology !== 'cluster' ? 'A master, sharded behind one endpoint' : 'A master');
  },
};

const eviction: Check = {
  name: 'eviction',
  perServer: async (server) => {
    const limit = await server.info('memory', 'maxmemory');
    const policy = await server.info('memory', 'maxmemory_policy');
    if (policy === undefined) {
      return warn('INFO does not report maxmemory_policy: locks may be evicted when memory is full', EVICTION_REMEDY);
    }
    const evicts = parseEvictionPolicy(`maxmemory:${limit}\nmaxmemory_policy:${policy}`);
    if (evicts !== undefined) {
      return fail(
        `maxmemory-policy ${evicts}: when memory is full, locks are evicted and idempotent calls are refused`,
        EVICTION_REMEDY,
      );
    }
    return pass(limit === '0' ? 'No maxmemory, so nothing is evicted' : 'maxmemory-policy noeviction');
  },
};

const clock: Check = {
  name: 'clock',
  perServer: async (server) => {
    const { aheadMs } = await server.getTiming();
    const off = `${durationText(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} the local clock`;
    return Math.abs(aheadMs) < MAX_CLOCK_SKEW_MS
      ? pass('Within a second of the local clock')
      : warn(
          `The server clock is ${off}`,
          "Sync both with NTP. Stop your app before Redis's clock jumps forward, which ends leases early.",
        );
  },
};

const roundTrip: Check = {
  name: 'round trip',
  perServer: async (server, { topology }) => {
    const { p50Ms, p99Ms } = await server.getTiming();
    const measured = `p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`;
    const needed = { commandTimeout: COMMAND_MARGIN * p99Ms, nodeTimeout: NODE_MARGIN * p99Ms };
    const names = topology === 'redlock' ? (['commandTimeout', 'nodeTimeout'] as const) : (['commandTimeout'] as const);
    const tooShort = names.filter((name) => needed[name] > DEFAULTS[name]);
    const defaults = names.map((name) => `${name} ${DEFAULTS[name]} ms`).join(' and ');
    if (tooShort.length === 0) return pass(`${measured}: ${defaults} (the default) is enough`);
    const remedy = tooShort.map((name) => `${name}: '${Math.ceil(needed[name] / 10) * 10}ms'`).join(', ');
    return warn(
      `${measured}: slower than the defaults allow for`,
      `Set ${remedy}, or move Redis closer to the application.`,
    );
  },
};

/** Checks of each server on its own. */
export const SERVER_CHECKS: readonly Check[] = [version, role, eviction, clock, roundTrip];
