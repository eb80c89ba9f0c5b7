import { notConnectedError } from '../../store/redis/errors/redis-errors.js';
import type { Target } from '../connection/target.js';
import type { Server } from '../doctor/server.js';
import { closeSetup, openSetup } from '../doctor/setup.js';
import type { Masters } from './check-feature.js';

/** A unit that is checked on its own: one server, or a whole Cluster. */
export interface ServerGroup {
  readonly name: string;
  /** The product and version that the server reports. */
  readonly about: string;
  readonly masters: Masters;
}

/**
 * Connects to the servers of a target. A Cluster node leads to the whole Cluster, whichever flag named it.
 * @throws LockUnavailableError if a server is unreachable.
 */
export async function openServers(
  target: Target,
): Promise<{ readonly all: readonly ServerGroup[]; readonly close: () => Promise<void> }> {
  const setup = await openSetup(target);
  const close = async (): Promise<void> => closeSetup(setup);
  try {
    for (const { failure } of setup.servers) if (failure) throw notConnectedError('', failure);
    const [first, ...others] = setup.servers as [Server, ...Server[]];
    if (target.topology !== 'cluster' && (await isClusterNode(first))) {
      await close();
      return await openServers({ ...target, topology: 'cluster' });
    }
    const groups: readonly Masters[] =
      target.topology === 'cluster' ? [[first, ...others]] : setup.servers.map((server) => [server]);
    const all = groups.map(async (masters) => {
      const { name } = masters[0] as Server;
      return { name, about: await readVersion(masters[0] as Server), masters };
    });
    return { all: await Promise.all(all), close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function isClusterNode(server: Server): Promise<boolean> {
  // A sharded service behind one endpoint serves all slots itself.
  if (server.capabilities.perSlot) return false;
  return (await server.info('cluster', 'cluster_enabled').catch(() => undefined)) === '1';
}

/** A Redis-compatible server reports both its own version and the Redis version that it imitates. */
async function readVersion(server: Server): Promise<string> {
  const info = await server.call('INFO', 'server').then(String, () => '');
  const versions = [...info.matchAll(/^(?!gcc)(\w+)_version:(\S+)/gm)].map(([, name, version]) => `${name} ${version}`);
  return versions.join(', ') || 'a server of unknown version';
}
