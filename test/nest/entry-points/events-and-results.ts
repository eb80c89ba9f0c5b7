// Events, errors, and results that outlast their handler, in a real app. The matrix runs this on older Nests.
import assert from 'node:assert';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { format } from 'node:util';
import {
  Controller,
  Get,
  Module,
  Query,
  Sse,
  StreamableFile,
  UseInterceptors,
  type INestApplication,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { ClientProxyFactory, EventPattern, Transport, type ClientProxy } from '@nestjs/microservices';
import { Locked, LockedHandler, LockService, RedisLockModule, type LockClientOptions } from 'nestjs-redis-lock';
import { from, lastValueFrom, map, type Observable } from 'rxjs';

type Check = (options: LockClientOptions, port: number) => Promise<void>;

const mapping = <T>(change: (value: T) => unknown): MethodDecorator =>
  UseInterceptors({ intercept: (_, next) => (next.handle() as Observable<T>).pipe(map(change)) });

@Controller()
class Shop {
  readonly done = new EventTarget();
  client!: ClientProxy;
  locks!: LockService;

  @OnEvent('listener')
  @Locked('account')
  async listener(): Promise<void> {
    this.done.dispatchEvent(new Event('handled'));
  }

  @EventPattern<string>('locked')
  @Locked('account')
  async lockedPattern(): Promise<void> {
    this.done.dispatchEvent(new Event('handled'));
  }

  @LockedHandler('account')
  @EventPattern<string>('handler')
  async handlerPattern(): Promise<void> {
    this.done.dispatchEvent(new Event('handled'));
  }

  @Get('locked')
  @Locked('outer')
  @Locked('inner')
  async emitLocked(): Promise<unknown> {
    return this.emitAndGoOn();
  }

  @Get('coalesced')
  @Locked('outer', { coalesce: 'next' })
  async emitCoalesced(): Promise<unknown> {
    return this.emitAndGoOn();
  }

  @Get('handler')
  @LockedHandler('outer')
  async emitInHandler(): Promise<unknown> {
    return this.emitAndGoOn();
  }

  @Get('file')
  @mapping((data) => ({ data }))
  @LockedHandler('file')
  @mapping(({ data }: { data: unknown }) => data)
  async file(): Promise<StreamableFile> {
    const { locks } = this;
    async function* holders(): AsyncGenerator<string> {
      yield 'holders: ';
      yield String((await locks.inspect('file')).holders.length);
    }
    return new StreamableFile(Readable.from(holders()));
  }

  @Sse('lost')
  @Locked('account:ann', { returns: 'observable' })
  lost(): Observable<unknown> {
    return from(this.locks.forceRelease('account:ann')).pipe(map(() => ({ data: 'first' })));
  }

  @Get('invalid')
  @Locked('account:<0:int>')
  async invalid(@Query('id') id: string): Promise<string> {
    return id;
  }

  /** Returns an event that has been sent before Nest subscribes. */
  private async emitAndGoOn(): Promise<unknown> {
    const sent = this.client.emit('locked', {});
    await lastValueFrom(sent);
    return sent;
  }
}

function inApp(work: (app: INestApplication, shop: Shop, logged: string[]) => Promise<void>): Check {
  return async (options, port) => {
    const imports = [RedisLockModule.forRoot({ ...options, wait: 0 }), EventEmitterModule.forRoot()];
    @Module({ imports, controllers: [Shop] })
    class App {}

    const logged: string[] = [];
    const note = (...parts: unknown[]): void => void logged.push(format(...parts));
    const logger = { log() {}, warn: note, error: note };
    const app = await NestFactory.create(App, { logger, abortOnError: false, forceCloseConnections: true });
    const tcp = { transport: Transport.TCP, options: { host: '127.0.0.1', port } } as const;
    app.connectMicroservice(tcp);
    const shop = Object.assign(app.get(Shop), { client: ClientProxyFactory.create(tcp), locks: app.get(LockService) });
    try {
      await app.listen(0, '127.0.0.1');
      await app.startAllMicroservices();
      await work(app, shop, logged);
      assert.deepEqual(
        logged.filter((line) => /LOCKED|Error/.test(line)),
        [],
      );
    } finally {
      await shop.client.close();
      await app.close();
    }
  };
}

const waitsOutBusyLock = (emit: (app: INestApplication, shop: Shop) => unknown): Check =>
  inApp(async (app, shop) => {
    await shop.locks.run('account', () => undefined, { minHold: 300 });
    const handled = once(shop.done, 'handled').then(() => 'handled');
    emit(app, shop);
    assert.equal(await Promise.race([handled, sleep(10_000, 'lost', { ref: false })]), 'handled');
  });

const responds = (path: string, body: string): Check =>
  inApp(async (app) => {
    const response = await fetch(`${await app.getUrl()}/${path}`);
    assert.deepEqual([response.status, await response.text()], [200, body]);
  });

const onlyLogs = (path: string, secret: string): Check =>
  inApp(async (app, _, logged) => {
    const body = await (await fetch(`${await app.getUrl()}/${path}`)).text();
    assert.match(body, /error/i);
    assert.ok(!body.includes(secret), body);
    assert.match(logged.splice(0).join(), new RegExp(secret));
  });

export const CHECKS: Record<string, Check> = {
  "an event stream's lost lock shows its key only in the log": onlyLogs('lost', 'account:ann'),
  'an invalid key shows its value only in the log': onlyLogs('invalid?id=ann-lee', 'ann-lee'),
  "@OnEvent outlasts the module's wait": waitsOutBusyLock((app) => app.get(EventEmitter2).emit('listener')),
  "@EventPattern outlasts the module's wait": waitsOutBusyLock((_, { client }) => client.emit('locked', {})),
  "@EventPattern under @LockedHandler outlasts the module's wait": waitsOutBusyLock((_, { client }) =>
    client.emit('handler', {}),
  ),
  'a route can return client.emit() under @Locked': responds('locked', ''),
  'a route can return client.emit() under coalesce': responds('coalesced', ''),
  'a route can return client.emit() under @LockedHandler': responds('handler', ''),
  'a file in an envelope keeps its lock until it is sent': responds('file', 'holders: 1'),
};
