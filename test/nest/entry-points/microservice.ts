import type { Server } from 'node:net';
import type { INestMicroservice } from '@nestjs/common';
import { ClientProxyFactory, Transport, type ClientProxy, type MicroserviceOptions } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { redisOptions } from '../../support/servers/redis.js';
import type { ModuleSetup, NestFixture } from '../support/nest-fixture.js';

export type TransportName = 'TCP' | 'Redis';
export const TRANSPORTS: readonly TransportName[] = ['TCP', 'Redis'];

/** Starts a microservice, and connects a client to it. */
export async function microservice(
  fixture: NestFixture,
  name: TransportName,
  { lock, imports = [], ...parts }: ModuleSetup,
): Promise<{ app: INestMicroservice; client: ClientProxy }> {
  const module = await Test.createTestingModule({ ...parts, imports: [fixture.lockModule(lock), ...imports] })
    .setLogger(fixture.logs)
    .compile();
  const app = module.createNestMicroservice<MicroserviceOptions>(
    name === 'TCP'
      ? { transport: Transport.TCP, options: { host: '127.0.0.1', port: 0 } }
      : { transport: Transport.REDIS, options: redisOptions() },
  );
  fixture.closeLater(() => app.close());
  await app.listen();
  const client =
    name === 'TCP'
      ? ClientProxyFactory.create({
          transport: Transport.TCP,
          options: { host: '127.0.0.1', port: portOf(app.unwrap<Server>()) },
        })
      : ClientProxyFactory.create({ transport: Transport.REDIS, options: redisOptions() });
  fixture.closeLater(() => client.close());
  await client.connect();
  return { app, client };
}

/** The port on which a microservice listens. */
export function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('The microservice does not listen on a port');
  return address.port;
}
