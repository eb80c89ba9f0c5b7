import { request as httpRequest, type RequestListener, type Server } from 'node:http';
import { connect as connectHttp2, constants } from 'node:http2';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import supertest from 'supertest';
import type { ServerSetup } from '../support/nest-fixture.js';
import type { TestServer } from '../support/test-server.js';

/** A request on its way. */
export interface Sent {
  /** The status and the body. */
  readonly answer: Promise<string>;
  readonly leave?: () => unknown;
}

/** A way to serve an app, and its client. */
interface Serving extends Pick<ServerSetup, 'platform' | 'http2'> {
  readonly send: (server: TestServer, path: string) => Sent;
}

type LambdaHandler = (event: object, context: object) => Promise<{ statusCode: number; body: string }>;

const headers = { 'idempotency-key': '1' };

function overHttp1({ url }: TestServer, path: string): Sent {
  const request = httpRequest(url + path, { headers, agent: false }).end();
  const answer = new Promise<string>((resolve, reject) => {
    request.on('error', reject);
    request.on('response', (response) => resolve(text(response).then((body) => `${response.statusCode} ${body}`)));
  });
  return { answer, leave: () => request.destroy() };
}

/** Leaving cancels only the stream, as in a browser. */
function overHttp2({ url }: TestServer, path: string): Sent {
  const session = connectHttp2(url).on('error', () => undefined);
  const stream = session.request({ ':path': path, ...headers });
  const answer = new Promise<string>((resolve, reject) => {
    stream.on('error', reject);
    stream.on('response', (head) => resolve(text(stream).then((body) => `${head[':status']} ${body}`)));
  });
  return { answer, leave: () => stream.close(constants.NGHTTP2_CANCEL) };
}

/** Queues the request behind one to `/first`. Every response must have a length. */
function pipelined({ url }: TestServer, path: string): Sent {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  socket.write('GET /first HTTP/1.1\r\nHost: shop\r\n\r\n');
  socket.write(`GET ${path} HTTP/1.1\r\nHost: shop\r\nIdempotency-Key: 1\r\nConnection: close\r\n\r\n`);
  const answer = text(socket).then((both) => both.replace(/.+HTTP\/1.1 (\d+).*?\r\n\r\n/s, '$1 '));
  return { answer, leave: () => socket.destroy() };
}

function injected({ app }: TestServer, url: string): Sent {
  const response = (app as NestFastifyApplication).inject({ url, headers });
  return { answer: response.then(({ statusCode, body }) => `${statusCode} ${body}`) };
}

function throughSupertest({ app }: TestServer, path: string): Sent {
  const request = supertest(app.getHttpServer() as Server).get(path);
  return { answer: request.set(headers).then((response) => `${response.status} ${response.text}`) };
}

/** Calls an adapter with an event of API Gateway. */
function onLambda(name: string, argsOf = (app: RequestListener): unknown[] => [app]): Serving['send'] {
  const adapt = createRequire(import.meta.url)(name) as (...args: unknown[]) => LambdaHandler;
  return ({ app }, path) => {
    const requestContext = { http: { method: 'GET', path, sourceIp: '127.0.0.1' } };
    const event = { version: '2.0', rawPath: path, rawQueryString: '', headers: { ...headers }, requestContext };
    const response = adapt(...argsOf(app.getHttpAdapter().getInstance() as RequestListener))(event, {});
    return { answer: response.then(({ statusCode, body }) => `${statusCode} ${body}`) };
  };
}

/** Those whose client can leave. */
export const CONNECTED: Record<string, Serving> = {
  Express: { send: overHttp1 },
  Fastify: { platform: 'fastify', send: overHttp1 },
  'HTTP/2': { platform: 'fastify', http2: true, send: overHttp2 },
  'Express, pipelined': { send: pipelined },
  'Fastify, pipelined': { platform: 'fastify', send: pipelined },
};

export const SERVINGS: Record<string, Serving> = {
  ...CONNECTED,
  'app.inject()': { platform: 'fastify', send: injected },
  supertest: { send: throughSupertest },
  '@codegenie/serverless-express': { send: onLambda('@codegenie/serverless-express', (app) => [{ app }]) },
  'serverless-http': { send: onLambda('serverless-http') },
  '@fastify/aws-lambda': {
    platform: 'fastify',
    send: onLambda('@fastify/aws-lambda', (app) => [app, { decorateRequest: false }]),
  },
};
