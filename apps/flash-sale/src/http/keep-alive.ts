import type { Server } from 'node:http';
import { Injectable, type BeforeApplicationShutdown } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';

/**
 * Ends keep-alive when the app shuts down. A closing server only drops the connections that are idle at that moment: one that is still
 * being answered would hold up the shutdown for Fastify's keep-alive timeout of 72 s.
 */
@Injectable()
export class KeepAlive implements BeforeApplicationShutdown {
  constructor(private readonly http: HttpAdapterHost) {}

  beforeApplicationShutdown(): void {
    const server = this.http.httpAdapter.getHttpServer() as Server;
    server.keepAliveTimeout = 1; // 0 would mean no limit
  }
}
