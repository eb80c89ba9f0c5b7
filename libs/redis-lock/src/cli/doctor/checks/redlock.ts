import { fail, pass, type Check, type Setup } from '../check.js';

const MIN_SERVERS = 3;

const serverCount: Check = {
  name: 'node count',
  only: ['redlock'],
  once: async ({ servers }) => {
    const { length } = servers;
    if (length >= MIN_SERVERS && length % 2 === 1) return pass(`${length} nodes, so ${(length - 1) / 2} may fail`);
    return fail(
      `${length} nodes`,
      `Redlock needs an odd number of nodes, at least ${MIN_SERVERS}. List them all with --node.`,
    );
  },
};

/** Describes the servers that would fail together or count one lock twice: duplicates and replicas. */
async function findDependentServers({ servers }: Setup): Promise<readonly string[]> {
  const nameByRunId = new Map<string, string>();
  const found: string[] = [];
  for (const server of servers.filter(({ failure }) => !failure)) {
    const id = (await server.info('server', 'run_id')) ?? server.name;
    const twin = nameByRunId.get(id);
    if (twin !== undefined) found.push(`${twin} and ${server.name} are the same server`);
    nameByRunId.set(id, server.name);
    if ((await server.info('replication', 'role')) !== 'slave') continue;
    const [host, port] = [
      await server.info('replication', 'master_host'),
      await server.info('replication', 'master_port'),
    ];
    found.push(`${server.name} is a replica of ${host}:${port}`);
  }
  return found;
}

const independence: Check = {
  name: 'independence',
  only: ['redlock'],
  once: async (setup) => {
    const found = await findDependentServers(setup);
    if (found.length > 0) {
      return fail(found.join('; '), 'Use separate machines, without replication. Stop your app to change "nodes".');
    }
    // An empty list proves nothing if a server hides its ID or role, so the check is skipped then.
    for (const server of setup.servers.filter(({ failure }) => !failure)) {
      await Promise.all([server.requiredInfo('server', 'run_id'), server.requiredInfo('replication', 'role')]);
    }
    return pass('Each node that was reached is a separate server');
  },
};

/** Checks that a majority of the Redlock servers is a real quorum. */
export const REDLOCK_CHECKS: readonly Check[] = [serverCount, independence];
