import type { Server } from 'node:http';
import { Injectable, type BeforeApplicationShutdown } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';

/**
 * Turns keep-alive off at shutdown. A closing server only drops the connections that are idle at that moment, so a
 * connection with a request in flight would delay the shutdown by Fastify's keep-alive timeout of 72 s.
 */
@Injectable()
export class KeepAlive implements BeforeApplicationShutdown {
  constructor(private readonly http: HttpAdapterHost) {}

  beforeApplicationShutdown(): void {
    const server = this.http.httpAdapter.getHttpServer() as Server;
    server.keepAliveTimeout = 1; // 0 would mean no limit
  }
}
