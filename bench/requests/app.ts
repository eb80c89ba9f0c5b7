// Serves the routes of requests.ts. Sends its port, then answers each message with its CPU time in µs.
import 'reflect-metadata';
import { Body, Controller, Headers, Module, Post, Req } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { IdempotentHandler, Locked, LockedHandler, RedisLockModule } from 'nestjs-redis-lock';

const [, , platform, connection] = process.argv;

/* oxlint-disable no-unused-vars -- what a method is handed is what is measured */
class Shop {
  async values(id: string, _body: object) {
    return { id };
  }

  async request(id: string, _body: object, _request: object) {
    return { id };
  }

  async locked() {
    return { id: 7 };
  }

  async idempotent() {
    return { id: 7 };
  }
}

function route(name: keyof Shop, guard: MethodDecorator, ...parameters: ParameterDecorator[]) {
  const { prototype } = Shop;
  for (const [at, parameter] of parameters.entries()) parameter(prototype, name, at);
  const method = Object.getOwnPropertyDescriptor(prototype, name);
  Object.defineProperty(prototype, name, Reflect.decorate([Post(name), guard], prototype, name, method));
}

route('values', Locked('order:<id>') as MethodDecorator, Headers('idempotency-key'), Body());
route('request', Locked('order:<id>') as MethodDecorator, Headers('idempotency-key'), Body(), Req());
route('locked', LockedHandler('order:<headers.idempotency-key>'));
route('idempotent', IdempotentHandler('order:<body.item>'));
Controller()(Shop);

class App {}
Module({ imports: [RedisLockModule.forRoot({ connection, commandTimeout: '5s' })], controllers: [Shop] })(App);
const adapter = platform === 'Fastify' ? new FastifyAdapter() : new ExpressAdapter();
const app = await NestFactory.create(App, adapter, { logger: ['error'] });
await app.listen(0, '127.0.0.1');
// Its connections wait while the other apps have their turn.
app.getHttpServer().keepAliveTimeout = 0;

process.on('disconnect', () => process.exit());
process.on('message', () => {
  const { user, system } = process.cpuUsage();
  process.send?.(user + system);
});
process.send?.(Number(new URL(await app.getUrl()).port));
