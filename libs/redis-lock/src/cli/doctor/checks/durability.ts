import { ignoresMinReplicas } from '../../../store/redis/server/server-info.js';
import { count, fail, pass, warn, type Check } from '../check.js';
import type { Server } from '../server.js';

/** How far a replica may be behind, in seconds. Redis' own default for `min-replicas-max-lag`. */
const MAX_LAG_S = 10;

/** Tells how to change settings permanently: CONFIG SET alone doesn't survive a restart. */
function configRemedy(...settings: readonly string[]): string {
  const commands = settings.map((each) => `CONFIG SET ${each}`).join(' and ');
  return `On this server, run ${commands}, then CONFIG REWRITE (or edit redis.conf) so that the change survives a restart.`;
}

interface Replica {
  readonly name: string;
  readonly isOnline: boolean;
  readonly lagS: number;
}

async function readReplicas(server: Server): Promise<readonly Replica[]> {
  const connected = Number(await server.requiredInfo('replication', 'connected_slaves'));
  const found: Replica[] = [];
  for (let index = 0; index < connected; index++) {
    const [, ip, port, state, lag] =
      /ip=(.*?),port=(\d+),state=(\w+),.*lag=(\d+)/.exec((await server.info('replication', `slave${index}`)) ?? '') ??
      [];
    found.push({ name: `${ip}:${port}`, isOnline: state === 'online', lagS: Number(lag) });
  }
  return found;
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
        `${configRemedy('appendonly yes', 'appendfsync always')} Or restart a crashed node only after the longest ttl.`,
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
    return warn(found + more, `${configRemedy('appendonly yes')} Or keep a crashed server down for the longest ttl.`);
  },
};

const replicas: Check = {
  name: 'replicas',
  perServer: async (server, { topology }) => {
    const all = await readReplicas(server);
    const behind = all.filter(({ isOnline, lagS }) => !isOnline || lagS > MAX_LAG_S);
    if (behind.length > 0) {
      const names = behind.map(
        ({ name, isOnline, lagS }) => `${name} (${isOnline ? `${lagS} s behind` : 'not in sync'})`,
      );
      return warn(`A failover to ${names.join(' or ')} would lose locks`, 'Check its log, its load and the network.');
    }
    const needsReplica = topology === 'sentinel' || topology === 'cluster';
    if (all.length === 0 && needsReplica) {
      return warn('None: this master cannot fail over', 'Start a replica of it on another machine.');
    }
    return pass(all.length === 0 ? 'None' : `${count(all.length, 'replica')}, in sync`);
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
      return warn(
        'A master that is cut off from its replicas still grants locks',
        'Set min-replicas-to-write 1 and min-replicas-max-lag 10 on every server.',
      );
    }
    return pass(needed === 0 ? 'Not needed without replicas' : `min-replicas-to-write ${needed}`);
  },
};

/** Checks whether locks survive a restart or a failover. */
export const DURABILITY_CHECKS: readonly Check[] = [persistence, replicas, minReplicas];
