import type { LockClient, LockClientOptions } from 'nestjs-redis-lock/core';
import { Network } from '../../../../testkit/network/network.ts';
import type { RedisServer } from '../../../../testkit/servers/index.ts';
import { askPatiently as ask } from '../../../../testkit/topologies/ask.ts';
import { documentedPermissions, makeUser } from '../../../support/servers/acl.js';
import type { ClientFixture } from '../../../support/fixtures/client-fixture.js';
import { waitFor } from '../../../support/time/wait-for.js';

const host = '127.0.0.1';
const NO_SYNC_DELAY = ['--repl-diskless-sync-delay', '0'];

/** Repeats a command until its reply matches. */
export async function until(server: RedisServer, command: string, reply: RegExp): Promise<void> {
  await waitFor(async () => reply.test(String(await ask(server, ...command.split(' ')))), { what: String(reply) });
}

/** Starts the server `old`, its replica `next`, and an address that points to `old` until `failOver()`. */
export async function movingAddress(fixture: ClientFixture) {
  const old = await fixture.ownRedis(...NO_SYNC_DELAY);
  const next = await replicaOf(old);
  const address = await Network.to(old.port);
  fixture.closeLater(() => address.close());

  async function replicaOf({ port }: RedisServer): Promise<RedisServer> {
    const replica = await fixture.ownRedis(...NO_SYNC_DELAY, '--replicaof', host, String(port));
    await until(replica, 'INFO replication', /master_link_status:up/);
    return replica;
  }

  async function permit(...more: string[]): Promise<void> {
    await makeUser([old, next], 'app', [...documentedPermissions(fixture.prefix), ...more]);
  }

  function node(options: Partial<LockClientOptions> = {}, keepAlive = 3_600_000): LockClient {
    const connection = { host, port: address.port, username: 'app', password: 'secret', keepAlive };
    return fixture.client({ connection, ...options });
  }

  async function subscriber(): Promise<unknown> {
    return String(await ask(old, 'CLIENT', 'LIST', 'TYPE', 'PUBSUB')).split(' ')[0];
  }

  async function failOver(): Promise<void> {
    await until(old, 'INFO replication', /state=online/);
    await ask(old, 'FAILOVER', 'TO', host, next.port);
    await until(old, 'INFO replication', /role:slave.*no-failover/s);
    address.pointAt(next.port);
  }

  return { old, next, address, replicaOf, permit, node, subscriber, failOver };
}
