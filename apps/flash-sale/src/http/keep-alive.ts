import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { Injectable, type BeforeApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';

/**
 * Turns keep-alive off at shutdown. A closing server only drops the connections that are idle at that moment, so a
 * connection with a request in flight would delay the shutdown by Fastify's keep-alive timeout of 72 s. Nor does it drop
 * a connection that has yet to send its first request, which browsers and load balancers open ahead of time.
 */
@Injectable()
export class KeepAlive implements OnModuleInit, BeforeApplicationShutdown {
  private readonly sockets = new Set<Socket>();

  constructor(private readonly http: HttpAdapterHost) {}

  private get server(): Server {
    return this.http.httpAdapter.getHttpServer() as Server;
  }

  onModuleInit(): void {
    this.server.on('connection', (socket: Socket) => {
      this.sockets.add(socket.once('close', () => this.sockets.delete(socket)));
    });
  }

  beforeApplicationShutdown(): void {
    this.server.keepAliveTimeout = 1; // 0 would mean no limit
    const timer = setInterval(() => {
      if (this.server.listening) return;
      for (const socket of this.sockets) if (socket.bytesRead === 0) socket.destroy();
      clearInterval(timer);
    }, 500).unref();
  }
}
