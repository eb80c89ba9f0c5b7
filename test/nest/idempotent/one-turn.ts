import { once } from 'node:events';
import type { Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestServer } from '../support/test-server.js';

/** One `POST /`, on a connection of its own. */
export interface Caller {
  readonly server: TestServer;
  /** The header `X-User`. */
  readonly user: string;
  /** @default the user */
  readonly key?: string;
}

/** Sends requests that their servers read in one turn of the event loop. The status is 0 if a connection was cut. */
export async function postInOneTurn(callers: readonly Caller[]): Promise<{ status: number; body: string }[]> {
  const sockets: Socket[] = [];
  for (const { server } of callers) {
    const socket = connect(Number(new URL(server.url).port), '127.0.0.1');
    await Promise.all([once(socket, 'connect'), once(server.app.getHttpServer() as Server, 'connection')]);
    sockets.push(socket);
  }
  return Promise.all(
    callers.map(async ({ user, key = user }, at) => {
      const socket = sockets[at]!;
      socket.write(
        `POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nX-User: ${user}\r\nIdempotency-Key: ${key}\r\n\r\n`,
      );
      const [head = '', body = ''] = (await text(socket).catch(() => '')).split('\r\n\r\n');
      return { status: Number(head.split(' ')[1] ?? 0), body };
    }),
  );
}
