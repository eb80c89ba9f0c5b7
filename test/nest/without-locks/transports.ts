// Serves and calls the handlers on each transport. The matrix runs this on other Nest versions, without Jest.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { credentials, makeGenericClientConstructor } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { Get, Module, type DynamicModule, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  ClientRedis,
  ClientTCP,
  EventPattern,
  GrpcMethod,
  JsonSocket,
  MessagePattern,
  Transport,
  type ClientProxy,
} from '@nestjs/microservices';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WsAdapter } from '@nestjs/platform-ws';
import { SubscribeMessage } from '@nestjs/websockets';
import { Redis } from 'ioredis';
import { firstValueFrom } from 'rxjs';
import { io } from 'socket.io-client';
import { WebSocket } from 'ws';
import {
  EndMarker,
  ENHANCERS,
  handlers,
  HANDLERS,
  nextRecord,
  note,
  receive,
  RESULTS,
  type Seen,
} from './transport-handlers.js';

/** The ports on 127.0.0.1: a free one for the app, and that of a Redis whose channels nobody else uses. */
type Ports = { port: number; redisPort: number };

/** Starts an app, and returns a function that calls a handler and waits for all replies. */
type Start = (module: DynamicModule, ports: Ports) => Promise<(handler: string) => Promise<unknown>>;

const OPTIONS = { logger: { log: () => undefined, warn: note, error: note }, abortOnError: false };
const closers: (() => unknown)[] = [];

function closeLater<T extends INestApplicationContext>(app: T): T {
  closers.push(async () => app.close());
  return app.enableShutdownHooks();
}

const http: Start = async (module, { port }) => {
  await closeLater(await NestFactory.create(module, OPTIONS)).listen(port, '127.0.0.1');
  return async (handler) => {
    const response = await fetch(`http://127.0.0.1:${port}/${handler}`, { headers: { connection: 'close' } });
    const text = await response.text();
    receive(response.status);
    receive(text.startsWith('{') ? JSON.parse(text) : text);
  };
};

const ws: Start = async (module, { port }) => {
  const app = closeLater(await NestFactory.create(module, OPTIONS));
  await app.useWebSocketAdapter(new WsAdapter(app)).listen(port, '127.0.0.1');
  const socket = new WebSocket(`ws://127.0.0.1:${port}`);
  closers.push(() => socket.terminate());
  socket.on('message', (text: Buffer) =>
    text.includes('"end"') ? socket.emit('end') : receive(JSON.parse(text.toString())),
  );
  await once(socket, 'open');
  return async (handler) => {
    for (const event of [handler, 'end']) socket.send(JSON.stringify({ event }));
    await once(socket, 'end');
  };
};

const socketIo: Start = async (module, { port }) => {
  const app = closeLater(await NestFactory.create(module, OPTIONS));
  await app.useWebSocketAdapter(new IoAdapter(app)).listen(port, '127.0.0.1');
  const socket = io(`http://127.0.0.1:${port}`, { transports: ['websocket'], forceNew: true, reconnection: false });
  closers.push(() => socket.disconnect());
  socket.onAny((event: string, data: unknown) => event === 'end' || receive({ event, data }));
  return async (handler) => new Promise((end) => socket.once('end', end).emit(handler, {}, receive).emit('end'));
};

/** Otherwise, each end marker waits 40 ms for the acknowledgement of the packet before it. */
class PromptSocket extends JsonSocket {
  constructor(socket: Socket) {
    super(socket.setNoDelay());
  }
}

function tcp(method: 'send' | 'emit', { isHybrid = false } = {}): Start {
  return async (module, { port }) => {
    const server = { transport: Transport.TCP, options: { host: '127.0.0.1', port, socketClass: PromptSocket } };
    const hybrid = isHybrid ? closeLater(await NestFactory.create(module, OPTIONS)) : undefined;
    hybrid?.connectMicroservice(server, { inheritAppConfig: true });
    if (hybrid) await (await hybrid.init()).startAllMicroservices();
    else await closeLater(await NestFactory.createMicroservice(module, { ...server, ...OPTIONS })).listen();
    return callerOf(new ClientTCP(server.options), method);
  };
}

const redis: Start = async (module, { redisPort }) => {
  const server = { transport: Transport.REDIS, options: { host: '127.0.0.1', port: redisPort } };
  await closeLater(await NestFactory.createMicroservice(module, { ...server, ...OPTIONS })).listen();
  // Before Nest 12, `listen` doesn't wait for the subscriptions. That of the end marker is the last one.
  const admin = new Redis(server.options);
  closers.push(() => admin.disconnect());
  let subscribers: unknown;
  while (!subscribers) [, subscribers] = await admin.pubsub('NUMSUB', 'end');
  return callerOf(new ClientRedis(server.options), 'send');
};

async function callerOf(
  client: Pick<ClientProxy, 'connect' | 'close' | 'send' | 'emit'>,
  method: 'send' | 'emit',
): ReturnType<Start> {
  closers.push(() => client.close());
  await client.connect();
  return async (handler) => {
    const replies = client[method]<unknown>(handler, {}).forEach(receive);
    receive(await replies.then(() => 'complete').catch((error: unknown) => error));
    await firstValueFrom(client.send('end', {}));
  };
}

function grpc(returns: 'Reply' | 'stream Reply'): Start {
  return async (module, { port }) => {
    const folder = mkdtempSync(join(tmpdir(), 'redis-lock-grpc-'));
    closers.push(() => rmSync(folder, { recursive: true }));
    const options = { url: `127.0.0.1:${port}`, package: 'shop', protoPath: join(folder, 'guest.proto') };
    const methods = HANDLERS.map((name) => `rpc ${name}(Reply) returns (${returns});`).join('\n');
    const message = 'message Reply { string event = 1; int32 data = 2; }';
    writeFileSync(options.protoPath, `syntax = "proto3"; package shop; ${message} service Guest { ${methods} }`);
    const server = { transport: Transport.GRPC, options };
    await closeLater(await NestFactory.createMicroservice(module, { ...server, ...OPTIONS })).listen();
    const Client = makeGenericClientConstructor(loadSync(options.protoPath)['shop.Guest'] as ServiceDefinition, '');
    const client = new Client(options.url, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
    closers.push(() => client.close());
    return async (handler) => {
      const call = client[handler]!.bind(client) as (request: object) => Readable;
      const done = returns === 'Reply' ? promisify<object, object>(call)({}).then(receive) : call({}).forEach(receive);
      await done.catch((error: unknown) => receive(String(error)));
    };
  };
}

const TRANSPORTS = {
  HTTP: [Get, http],
  ws: [SubscribeMessage, ws],
  'socket.io': [SubscribeMessage, socketIo],
  'TCP messages': [MessagePattern, tcp('send')],
  'TCP events': [EventPattern, tcp('emit')],
  'TCP in a hybrid app': [MessagePattern, tcp('send', { isHybrid: true })],
  'Redis messages': [MessagePattern, redis],
  'unary gRPC': [(name) => GrpcMethod('Guest', name), grpc('Reply')],
  'gRPC streams': [(name) => GrpcMethod('Guest', name), grpc('stream Reply')],
} satisfies Record<string, [(name: string) => MethodDecorator, Start]>;

export type Variant = { transport: keyof typeof TRANSPORTS; enhancer: keyof typeof ENHANCERS };

export const VARIANTS = Object.keys(TRANSPORTS).flatMap((transport) =>
  Object.keys(ENHANCERS).map((enhancer) => ({ transport, enhancer }) as Variant),
);

@Module({})
class App {}

/** Calls each handler with each result. It does so twice, because a first call may change a list of interceptors. */
export async function callAll({ transport, enhancer }: Variant, ports: Ports, imports: DynamicModule[]) {
  const [On, start] = TRANSPORTS[transport];
  let result = '';
  const controllers = [...handlers(On, () => (note('called'), RESULTS[result]!())), EndMarker];
  const providers = [...(On === SubscribeMessage ? controllers : []), ...ENHANCERS[enhancer]];
  const table: Record<string, Seen[]> = {};
  try {
    const call = await start({ module: App, imports, controllers, providers }, ports);
    for (result of Object.keys(RESULTS)) {
      // Such a call may never end, also without the module.
      if (transport === 'unary gRPC' && ['two values', 'no value'].includes(result)) continue;
      for (const handler of [...HANDLERS, ...HANDLERS]) {
        (table[`${handler}: ${result}`] ??= []).push(nextRecord());
        await call(handler);
      }
    }
    return table;
  } finally {
    nextRecord();
    for (const close of closers.splice(0).reverse()) await close();
  }
}
