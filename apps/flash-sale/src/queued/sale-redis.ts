import { Injectable, Logger, type OnApplicationShutdown } from '@nestjs/common';
import { Redis } from 'ioredis';
import { AppConfig } from '../config/app-config.js';
import { scripts } from './gate.scripts.js';

/** The connection to what the sale keeps in Redis. */
@Injectable()
export class SaleRedis implements OnApplicationShutdown {
  private readonly logger = new Logger(SaleRedis.name);
  readonly client: Redis;
  /** In front of all keys. They share a hash tag, so that a script may use several of them on a Cluster. */
  readonly prefix: string;
  /** Which process of Redis answers: after a restart or a failover, it may have forgotten something. Empty until we know. */
  runId = '';

  constructor({ REDIS_URL, REDIS_PREFIX }: AppConfig) {
    this.prefix = `${REDIS_PREFIX}:{sale}`;
    this.client = new Redis(REDIS_URL, {
      scripts,
      // What is under way when the connection breaks fails. By default it would be sent again, and could run twice.
      maxRetriesPerRequest: 0,
      commandTimeout: 2_000,
      // Requests that arrive together go to Redis together.
      enableAutoPipelining: true,
    });
    this.client.on('error', (error) => this.logger.warn(error.message));
    this.client.on('close', () => (this.runId = ''));
    this.client.on('ready', () => void this.loadRunId());
  }

  key(name: string): string {
    return `${this.prefix}:${name}`;
  }

  onApplicationShutdown(): void {
    this.client.disconnect();
  }

  private async loadRunId(): Promise<void> {
    try {
      const info = await this.client.info('server');
      this.runId = /^run_id:(\w+)/m.exec(info)?.[1] ?? '';
    } catch {
      // Whoever answers too late is asked again, over a new connection.
      this.client.disconnect(true);
    }
  }
}
