import { Injectable, type OnModuleInit } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { Interval } from '@nestjs/schedule';
import type { FastifyInstance, onResponseHookHandler } from 'fastify';
import { LockService } from 'nestjs-redis-lock';
import { AppConfig } from '../config/app-config.js';
import { SaleRedis } from '../queued/sale-redis.js';
import type { NodeReport } from './reports.js';

/**
 * Counts this node's requests and locks, and publishes the counts for the page. Nothing is stored, so the page treats a
 * silent node as gone.
 */
@Injectable()
export class NodeReporter implements OnModuleInit {
  private readonly counts = { requests: 0, accepted: 0, turnedAway: 0, locks: 0, waitedMs: 0 };

  constructor(
    private readonly config: AppConfig,
    private readonly redis: SaleRedis,
    private readonly http: HttpAdapterHost,
    locks: LockService,
  ) {
    locks.events.on('acquired', ({ template, waitedMs }) => {
      if (!template.startsWith('order:')) return;
      this.counts.locks++;
      this.counts.waitedMs += waitedMs;
    });
  }

  onModuleInit(): void {
    // A Fastify hook costs less than a middleware, which matters during a burst.
    this.http.httpAdapter.getInstance<FastifyInstance>().addHook('onResponse', this.onResponse);
  }

  private readonly onResponse: onResponseHookHandler = ({ method, url }, { statusCode }, done) => {
    if (method === 'POST' && url.startsWith('/voucher-order/seckill/')) {
      this.counts.requests++;
      if (statusCode < 300) this.counts.accepted++;
      else this.counts.turnedAway++;
    }
    done();
  };

  @Interval(500)
  async report(): Promise<void> {
    const report: NodeReport = { name: this.config.NODE_NAME, at: Date.now(), ...this.counts };
    // Reports are lost while Redis is unreachable, but the next one has the totals.
    await this.redis.client.publish(this.redis.key('nodes'), JSON.stringify(report)).catch(() => undefined);
  }
}
