import type { INestApplication } from '@nestjs/common';
import { LockService } from 'nestjs-redis-lock';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { waitFor } from '../../support/time/wait-for.js';

/** A response whose body has been read completely. */
export interface TestResponse {
  status: number;
  headers: Headers;
  text: string;
  /** The parsed body; undefined if it isn't JSON. */
  json: unknown;
}

/** A running Nest application, and its HTTP clients. */
export class TestServer {
  readonly locks: LockService;
  private readonly sockets = new Set<Socket>();
  private gone = 0;
  private readonly clients: AbortController[] = [];

  constructor(
    readonly app: INestApplication,
    readonly url: string,
  ) {
    this.locks = app.get(LockService);
    (app.getHttpServer() as Server).on('connection', (socket) => {
      this.sockets.add(socket);
      socket.once('close', () => {
        this.sockets.delete(socket);
        this.gone++;
      });
    });
  }

  async get(path: string, init: RequestInit = {}): Promise<TestResponse> {
    return read(await fetch(this.url + path, init));
  }

  async post(path: string, body: unknown = {}, headers: Record<string, string> = {}): Promise<TestResponse> {
    return this.get(path, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
    });
  }

  /** Opens a stream. Resolves once the response has begun. */
  async open(path: string): Promise<OpenStream> {
    const { client, response } = this.begin(path);
    const { status, body } = await response;
    if (!body) throw new Error(`${path} responded with ${status} without a body`);
    return new OpenStream(status, body, client);
  }

  /** Sends a request without reading the response, so that the client can disconnect. */
  begin(path: string, init: RequestInit = {}): { client: AbortController; response: Promise<Response> } {
    const client = new AbortController();
    this.clients.push(client);
    const response = fetch(this.url + path, { ...init, signal: client.signal });
    response.catch(() => undefined);
    return { client, response };
  }

  /** Disconnects a client, and waits until the server has noticed. */
  async abandon(client: AbortController): Promise<void> {
    const before = this.gone;
    client.abort();
    await waitFor(() => this.gone > before, { what: 'the server has noticed that its client is gone' });
  }

  /** Disconnects all clients. */
  hangUp(): void {
    for (const client of this.clients) client.abort();
    for (const socket of this.sockets) socket.destroy();
  }
}

/** The body of a streamed response. */
export class OpenStream {
  private readonly reader: ReadableStreamDefaultReader<Uint8Array>;
  private text = '';

  constructor(
    readonly status: number,
    body: ReadableStream<Uint8Array>,
    private readonly client: AbortController,
  ) {
    this.reader = body.getReader();
  }

  /** Reads until the body contains the text. */
  async untilText(text: string): Promise<void> {
    while (!this.text.includes(text)) {
      const { done, value } = await this.reader.read();
      if (done) throw new Error(`The stream ended with ${JSON.stringify(this.text)} before ${JSON.stringify(text)}`);
      this.text += Buffer.from(value).toString();
    }
  }

  /** Reads to the end. */
  async rest(): Promise<string> {
    for (;;) {
      const { done, value } = await this.reader.read();
      if (done) return this.text;
      this.text += Buffer.from(value).toString();
    }
  }

  /** Disconnects the client. */
  leave(): void {
    this.client.abort();
  }
}

async function read(response: Response): Promise<TestResponse> {
  const { status, headers } = response;
  const text = await response.text();
  return { status, headers, text, json: parse(text) };
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
