import { Injectable, Logger, type OnApplicationShutdown } from '@nestjs/common';
import { Redis } from 'ioredis';
import { AppConfig } from '../config/app-config.js';
import { reconnectOptions } from '../redis/reconnect-options.js';
import { scripts } from './gate.scripts.js';

/** The Redis connection for the gates and the reservations. */
@Injectable()
export class SaleRedis implements OnApplicationShutdown {
  private readonly logger = new Logger(SaleRedis.name);
  readonly client: Redis;
  /** The prefix of all keys. They share a hash tag, so that one script can use several of them on a Cluster. */
  readonly prefix: string;
  /** Identifies the Redis process, since a restart or a failover may lose data. It is empty until INFO has replied. */
  runId = '';

  constructor({ REDIS_URL, REDIS_PREFIX }: AppConfig) {
    this.prefix = `${REDIS_PREFIX}:{sale}`;
    this.client = new Redis(REDIS_URL, {
      scripts,
      ...reconnectOptions,
      // Commands in flight fail when the connection breaks. By default ioredis resends them, so they could run twice.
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
      // Reconnects, which sends INFO again.
      this.client.disconnect(true);
    }
  }
}
