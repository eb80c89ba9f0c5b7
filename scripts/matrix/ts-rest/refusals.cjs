// Checks that the library recognizes the handlers of the real @ts-rest/nest.
/* oxlint-disable typescript/no-unsafe-assignment, typescript/no-unsafe-member-access, typescript/no-unsafe-call, typescript/no-unsafe-argument -- only the row installs ts-rest, so it has no types here */
const assert = require('node:assert');

/** Loads a package that only the row installs. @type {(name: string) => any} */
const load = require;
const { Controller } = load('@nestjs/common');
const { NestFactory } = load('@nestjs/core');
const { TsRest, TsRestHandler } = load('@ts-rest/nest');
const { Locked, LockedHandler, RedisLockModule } = load('nestjs-redis-lock');

const pay = { method: 'POST', path: '/pay', body: null, responses: {} };

/** Starts an app whose handler has these decorators, from top to bottom. @param {MethodDecorator[]} decorators */
async function start(...decorators) {
  class Payments {
    async handler() {}
  }
  const { prototype } = Payments;
  const descriptor = Reflect.decorate(
    decorators,
    prototype,
    'handler',
    Object.getOwnPropertyDescriptor(prototype, 'handler'),
  );
  Object.defineProperty(prototype, 'handler', descriptor);
  Controller()(Payments);
  const imports = [RedisLockModule.forRoot({ connection: process.env['REDIS_URL'] })];
  const module = { module: class App {}, imports, controllers: [Payments] };
  const app = await NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });
  await app.close();
}

async function main() {
  for (const served of [pay, { pay }]) {
    await assert.rejects(start(Locked('pay'), TsRestHandler(served)), /does nothing.* on the service/);
    await assert.rejects(start(TsRestHandler(served), Locked('pay')), /does nothing.* on the service/);
    await assert.rejects(start(LockedHandler('pay'), TsRestHandler(served)), /Move it below @TsRestHandler/);
    await start(TsRestHandler(served), LockedHandler('pay'));
  }
  await start(Locked('pay'), TsRest(pay));
  // A start that fails leaves its connections open.
  process.exit(0);
}
void main();
