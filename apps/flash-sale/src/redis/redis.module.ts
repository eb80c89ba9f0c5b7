import { Global, Logger, Module, type OnApplicationShutdown } from '@nestjs/common';
import { Redis } from 'ioredis';
import { AppConfig } from '../config/app-config.js';
import { reconnectOptions } from './reconnect-options.js';

/** The connection for the app's own data in Redis. Its keys start with REDIS_PREFIX. */
@Global()
@Module({
  providers: [
    {
      provide: Redis,
      inject: [AppConfig],
      useFactory: ({ REDIS_URL, REDIS_PREFIX }: AppConfig) =>
        new Redis(REDIS_URL, { keyPrefix: `${REDIS_PREFIX}:`, ...reconnectOptions }),
    },
  ],
  exports: [Redis],
})
export class RedisModule implements OnApplicationShutdown {
  private readonly logger = new Logger(RedisModule.name);

  constructor(private readonly redis: Redis) {
    redis.on('error', (error) => this.logger.warn(error.message));
  }

  onApplicationShutdown(): void {
    this.redis.disconnect();
  }
}
