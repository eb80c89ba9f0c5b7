import { notConnectedError } from '../../store/redis/errors/redis-errors.js';
import type { Target } from '../connection/target.js';
import type { Server } from '../doctor/server.js';
import { closeSetup, openSetup } from '../doctor/setup.js';
import type { Masters } from './examine.js';

/** What is examined by itself: a server, or a Cluster. */
export interface ServerGroup {
  readonly name: string;
  /** The server and its version, as it calls itself. */
  readonly about: string;
  readonly masters: Masters;
}

/**
 * Connects to the servers of a target. A node of a Cluster leads to the others, however it was named.
 * @throws LockUnavailableError if one is out of reach.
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
  // The endpoint serves all slots itself.
  if (server.capabilities.perSlot) return false;
  return (await server.info('cluster', 'cluster_enabled').catch(() => undefined)) === '1';
}

/** Servers that speak like Redis name the version of Redis that they resemble, and their own. */
async function readVersion(server: Server): Promise<string> {
  const info = await server.call('INFO', 'server').then(String, () => '');
  const versions = [...info.matchAll(/^(?!gcc)(\w+)_version:(\S+)/gm)].map(([, name, version]) => `${name} ${version}`);
  return versions.join(', ') || 'a server of unknown version';
}
