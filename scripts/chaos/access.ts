import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { Network } from '../../testkit/network/network.ts';
import type { RedisServer } from '../../testkit/servers/redis-server.ts';
import { ask } from '../../testkit/topologies/ask.ts';
import { until } from '../../testkit/until.ts';

const USER = 'locks';

/** The library replaces a silent connection after two command timeouts. */
const NOTICED_AFTER_MS = 2_200;

/**
 * Creates an ACL user whose password rotates. Servers read the password from a file at startup, and workers whenever
 * the library asks for credentials.
 */
export function rotatingUser(cleanup: Cleanup) {
  const folder = mkdtempSync(join(tmpdir(), 'chaos-'));
  cleanup.add(() => rmSync(folder, { recursive: true, force: true }));
  const aclFile = join(folder, 'users.acl');
  const credentialsFile = join(folder, 'credentials.json');
  let rotations = 0;
  const nextPassword = () => {
    const password = `password-${rotations++}`;
    writeFileSync(aclFile, `user default on nopass ~* &* +@all\nuser ${USER} on >${password} ~* &* +@all\n`);
    writeFileSync(`${credentialsFile}.new`, JSON.stringify({ username: USER, password }));
    renameSync(`${credentialsFile}.new`, credentialsFile);
    return password;
  };
  nextPassword();
  return {
    serverArgs: ['--aclfile', aclFile],
    credentialsFile,
    rotate: async (nodes: readonly RedisServer[], endsConnections: boolean) => {
      const password = nextPassword();
      for (const node of nodes) {
        await until('a server has the new password', async () => {
          await ask(node, 'ACL', 'SETUSER', USER, 'resetpass', `>${password}`);
          if (endsConnections) await ask(node, 'CLIENT', 'KILL', 'USER', USER);
          return true;
        });
      }
    },
  };
}

/** Puts a NAT in front of the servers. It can drop its connections without notifying either end. */
export async function natBefore(nodes: readonly RedisServer[], cleanup: Cleanup) {
  const networks: Network[] = [];
  const natMap: Record<string, { host: string; port: number }> = {};
  for (const { port } of nodes) {
    const network = await Network.to(port);
    cleanup.add(() => network.close());
    networks.push(network);
    natMap[`127.0.0.1:${port}`] = { host: '127.0.0.1', port: network.port };
  }
  const forget = async () => {
    for (const network of networks) network.freeze();
    await sleep(NOTICED_AFTER_MS);
  };
  return { natMap, forget };
}
