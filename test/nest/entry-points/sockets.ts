import { once } from 'node:events';
import type { INestApplication } from '@nestjs/common';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WsAdapter } from '@nestjs/platform-ws';
import { io } from 'socket.io-client';
import { WebSocket } from 'ws';
import type { ModuleSetup, NestFixture } from '../support/nest-fixture.js';
import type { TestServer } from '../support/test-server.js';

export type SocketLibrary = 'socket.io' | 'ws';
export const SOCKET_LIBRARIES: readonly SocketLibrary[] = ['socket.io', 'ws'];

/** A message from the server. */
export interface SocketMessage {
  event: string;
  data: unknown;
}

/** A client that works with either library. */
export interface SocketClient {
  send(event: string, data: unknown): void;
  /** Waits for the next unread message. */
  next(): Promise<SocketMessage>;
  leave(): void;
}

/** Starts an application with gateways. */
export async function gateway(
  fixture: NestFixture,
  library: SocketLibrary,
  parts: ModuleSetup,
): Promise<{ server: TestServer; connect: () => Promise<SocketClient> }> {
  const adapter = (app: INestApplication) => (library === 'ws' ? new WsAdapter(app) : new IoAdapter(app));
  const server = await fixture.server({ ...parts, configure: (app) => void app.useWebSocketAdapter(adapter(app)) });
  return {
    server,
    connect: async () => {
      const client = library === 'ws' ? await connectWs(server.url) : await connectIo(server.url);
      fixture.closeLater(() => client.leave());
      return client;
    },
  };
}

async function connectIo(url: string): Promise<SocketClient> {
  const socket = io(url, { transports: ['websocket'], forceNew: true, reconnection: false });
  const inbox = new Inbox();
  socket.onAny((event: string, data: unknown) => inbox.put({ event, data }));
  await new Promise((resolve, reject) => {
    socket.once('connect', () => resolve(undefined));
    socket.once('connect_error', reject);
  });
  return {
    send: (event, data) => void socket.emit(event, data),
    next: async () => inbox.take(),
    leave: () => void socket.disconnect(),
  };
}

async function connectWs(url: string): Promise<SocketClient> {
  const socket = new WebSocket(url.replace('http', 'ws'));
  const inbox = new Inbox();
  socket.on('message', (data: Buffer) => inbox.put(JSON.parse(data.toString()) as SocketMessage));
  await once(socket, 'open');
  return {
    send: (event, data) => socket.send(JSON.stringify({ event, data })),
    next: async () => inbox.take(),
    leave: () => socket.terminate(),
  };
}

class Inbox {
  private readonly messages: SocketMessage[] = [];
  private readonly takers: ((message: SocketMessage) => void)[] = [];

  put(message: SocketMessage): void {
    const taker = this.takers.shift();
    if (taker) taker(message);
    else this.messages.push(message);
  }

  async take(): Promise<SocketMessage> {
    const message = this.messages.shift();
    return message ?? new Promise((resolve) => this.takers.push(resolve));
  }
}
