import { ENOUGH_REPLICAS } from '../../../store/redis/replicas/default-replicas.js';
import { refusesWait } from '../../../store/redis/errors/redis-errors.js';
import { ignoresMinReplicas, parseReplicas, type Replica } from '../../../store/redis/server/server-info.js';
import { count, fail, pass, warn, type Check } from '../check.js';
import { NotReportedError, type Server } from '../server.js';

/** How far a replica may be behind, in seconds. Redis' own default for `min-replicas-max-lag`. */
const MAX_LAG_S = 10;

const SAVE = "run CONFIG REWRITE (without a config file, change the server's arguments)";
const TURN_ON_AOF =
  'On every server, replicas too, run CONFIG SET appendonly yes. Wait until INFO shows aof_rewrite_in_progress:0 and ' +
  `aof_base_size above 0. Only then ${SAVE}, or Redis restarts empty.`;
const STAY_DOWN = 'If a server has lost its data, keep it stopped for as long as your longest ttl or minHold';

async function readReplicas(server: Server): Promise<readonly Replica[]> {
  const found = parseReplicas(String(await server.call('INFO', 'replication')));
  if (!found || found.described.length < found.connected)
    throw new NotReportedError('INFO does not report the replicas');
  return found.described;
}

const persistence: Check = {
  name: 'persistence',
  perServer: async (server, { topology }) => {
    const isAppendOnly = (await server.config('appendonly')) === 'yes';
    const sync = await server.config('appendfsync');
    if (topology === 'redlock') {
      if (isAppendOnly && sync === 'always') return pass('appendfsync always: a restart keeps every lock');
      return warn(
        `${isAppendOnly ? `appendfsync ${sync}` : 'appendonly no'}: a node that restarts without its locks breaks ` +
          'mutual exclusion',
        `Run CONFIG SET appendfsync always. ${isAppendOnly ? `Then ${SAVE}.` : TURN_ON_AOF} ${STAY_DOWN}. Wait ` +
          'another ttl before stopping the next server.',
      );
    }
    if (isAppendOnly) {
      return pass(
        sync === 'always' ? 'A restart keeps every lock' : `appendfsync ${sync}: a crash may lose the last second`,
      );
    }
    const found =
      (await server.config('save')) === ''
        ? 'Persistence is off: a restart loses all locks while their holders are still running'
        : 'Snapshots only: a restart loses the locks acquired since the last one';
    const more = topology === 'redis' ? '' : ', and its replicas lose them too';
    return warn(found + more, `${TURN_ON_AOF} ${STAY_DOWN}: that protects locks, but not stored results.`);
  },
};

const replicas: Check = {
  name: 'replicas',
  perServer: async (server, { topology }) => {
    const all = await readReplicas(server);
    const behind = all.filter(({ isOnline, lagS }) => !isOnline || lagS > MAX_LAG_S);
    if (behind.length > 0) {
      const names = behind.map(
        ({ address, isOnline, lagS }) => `${address} (${isOnline ? `${lagS} s behind` : 'not in sync'})`,
      );
      return warn(`A failover to ${names.join(' or ')} would lose locks`, 'Check its log, its load and the network.');
    }
    const needsReplica = topology === 'sentinel' || topology === 'cluster';
    if (all.length === 0 && needsReplica) {
      return warn('None: this master cannot fail over', 'Start a replica of it on another machine.');
    }
    const found = all.length === 0 ? 'None' : `${count(all.length, 'replica')}, in sync`;
    if (all.length < ENOUGH_REPLICAS || topology === 'redlock') return pass(found);
    if (!refusesWait(await server.call('WAIT', 0, 1).catch((error: unknown) => error)))
      return pass(`${found}: locks wait for one replica by default`);
    return warn(
      `${found}, but WAIT is refused: locks wait for no replica, so a failover can lose locks`,
      'Grant +wait to this user on every server.',
    );
  },
};

const minReplicas: Check = {
  name: 'min-replicas',
  needsMaster: true,
  perServer: async (server) => {
    const needed = Number(await server.config('min-replicas-to-write'));
    const maxLag = Number(await server.config('min-replicas-max-lag'));
    const all = await readReplicas(server);
    const good = all.filter(({ isOnline, lagS }) => isOnline && (maxLag === 0 || lagS <= maxLag)).length;
    if (ignoresMinReplicas(String(await server.call('INFO')))) {
      return warn('This version ignores min-replicas-to-write for locks', 'Upgrade to Redis 6.2.7 or later.');
    }
    if (maxLag > 0 && good < needed) {
      return fail(
        `min-replicas-to-write ${needed}, but ${good} connected: every lock is refused`,
        'Connect more replicas, or lower min-replicas-to-write.',
      );
    }
    if (all.length > 0 && (needed === 0 || maxLag === 0)) {
      const found = 'A master that is cut off from its replicas still grants locks';
      const settings = 'min-replicas-to-write 1 and min-replicas-max-lag 10 on every server.';
      if (all.length >= ENOUGH_REPLICAS) return warn(`${found} to a node that starts afterwards`, `Set ${settings}`);
      return warn(
        found,
        `Give each master two or more replicas, so that locks wait for one replica. Only then set ${settings} With ` +
          'fewer replicas, these settings stop all writes when one server is lost.',
      );
    }
    return pass(needed === 0 ? 'Not needed without replicas' : `min-replicas-to-write ${needed}`);
  },
};

/** Checks whether locks survive a restart or a failover. */
export const DURABILITY_CHECKS: readonly Check[] = [persistence, replicas, minReplicas];
