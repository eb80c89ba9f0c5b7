import type { Server } from 'node:net';
import { expect, test } from '@jest/globals';
import { Controller, Param, Post, type INestMicroservice } from '@nestjs/common';
import {
  ClientProxyFactory,
  MessagePattern,
  Payload,
  Transport,
  type MicroserviceOptions,
} from '@nestjs/microservices';
import { currentLock, Locked, LockedHandler } from 'nestjs-redis-lock';
import { firstValueFrom } from 'rxjs';
import { NestFixture } from '../support/nest-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { portOf } from './microservice.js';

@Controller('orders')
class Orders {
  @Post(':id')
  @LockedHandler('order:<params.id>', { wait: 0 })
  request(@Param('id') id: string): string {
    return `${id} under ${currentLock().key}`;
  }

  @MessagePattern('handler')
  @LockedHandler('order:<data.id>', { wait: 0 })
  message(@Payload() order: { id: number }): string {
    return `${order.id} under ${currentLock().key}`;
  }

  @MessagePattern('locked')
  @Locked('order:<order.id>', { wait: 0 })
  async locked(@Payload() order: { id: number }): Promise<string> {
    return `${order.id} under ${currentLock().key}`;
  }
}

describeWithRedis('A hybrid application', () => {
  const fixture = NestFixture.use();

  test.each([false, true])(
    'shares locks between HTTP and the microservice with inheritAppConfig: %p',
    async (inheritAppConfig) => {
      let service: INestMicroservice | undefined;
      const server = await fixture.server({
        controllers: [Orders],
        configure: (app) => {
          const options: MicroserviceOptions = { transport: Transport.TCP, options: { host: '127.0.0.1', port: 0 } };
          service = app.connectMicroservice(options, { inheritAppConfig });
        },
      });
      await server.app.startAllMicroservices();
      const port = portOf((service as INestMicroservice).unwrap<Server>());
      const client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port } });
      fixture.closeLater(() => client.close());
      const send = async (pattern: string): Promise<unknown> => firstValueFrom(client.send(pattern, { id: 7 }));

      for (const pattern of ['handler', 'locked']) expect(await send(pattern)).toBe('7 under order:7');
      expect((await server.post('/orders/7')).text).toBe('7 under order:7');

      const elsewhere = await fixture.lockElsewhere('order:7');
      for (const pattern of ['handler', 'locked']) {
        expect(await rejection(send(pattern))).toEqual({ status: 'error', message: 'Internal server error' });
      }
      expect((await server.post('/orders/7')).json).toMatchObject({ statusCode: 429, error: 'LOCK_BUSY' });
      await elsewhere.release();
      await fixture.expectNothingLocked();
    },
  );
});
