import { clusterTls } from '../../store/redis/cluster/cluster-tls.js';
import type { Target } from '../connection/target.js';
import type { Setup } from './check.js';
import { readSlots } from './cluster-slots.js';
import { Server } from './server.js';

/** Connects to all servers of a target. Never rejects; see {@link Server.failure}. */
export async function openSetup(target: Target): Promise<Setup> {
  const { topology, prefix, timeoutMs } = target;
  const connect = async (all: Target['servers']): Promise<Server[]> =>
    Promise.all(all.map(async (options) => Server.connect(options, timeoutMs)));
  const [given, sentinels] = await Promise.all([connect(target.servers), connect(target.sentinels)]);
  const servers = topology === 'cluster' ? await connectToMasters(given, timeoutMs) : given;
  // Redlock runs its scripts unmodified, so its servers need no probe.
  const probed = topology === 'redlock' ? [] : servers.filter(({ failure }) => !failure);
  await Promise.all(probed.map((server) => server.probe(prefix)));
  return { topology, servers, sentinels, masterName: target.servers[0]?.name ?? '', prefix };
}

/** Closes the connections of a setup. */
export async function closeSetup({ servers, sentinels }: Setup): Promise<void> {
  await Promise.all([...servers, ...sentinels].map(async (server) => server.close()));
}

/**
 * Connects to the masters that the first reachable seed reports. If it reports none, returns that seed, so that the
 * checks can find the reason.
 */
async function connectToMasters(seeds: readonly Server[], timeoutMs: number): Promise<readonly Server[]> {
  const node = seeds.find(({ failure }) => !failure);
  if (!node) return seeds;
  const ranges = await readSlots(node).catch(() => []);
  const masters = new Map(ranges.map((range) => [`${range.host}:${range.port}`, range]));
  if (masters.size === 0) {
    await Promise.all(seeds.filter((seed) => seed !== node).map(async (seed) => seed.close()));
    return [node];
  }
  await Promise.all(seeds.map(async (seed) => seed.close()));
  const tls = clusterTls(
    node.options.tls,
    seeds.flatMap(({ options }) => options.host ?? []),
  );
  return Promise.all(
    [...masters.values()].map(async ({ host, port, first }) =>
      Server.connect({ ...node.options, host, port, tls }, timeoutMs, first),
    ),
  );
}
