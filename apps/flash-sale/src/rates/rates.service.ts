import { setTimeout } from 'node:timers/promises';
import { Injectable, type OnApplicationBootstrap } from '@nestjs/common';
import { Redis } from 'ioredis';
import { fencedSet, LockService, type Leadership } from 'nestjs-redis-lock';
import { AppConfig } from '../config/app-config.js';
import { CentralBank } from './central-bank.js';
import type { RateDto } from './rate.dto.js';

/** One node, the leader, fetches the exchange rate every second. All nodes can read it. */
@Injectable()
export class RatesService implements OnApplicationBootstrap {
  constructor(
    private readonly bank: CentralBank,
    private readonly redis: Redis,
    private readonly config: AppConfig,
    private readonly locks: LockService,
  ) {}

  onApplicationBootstrap(): void {
    this.locks.elect('exchange-rates', { ttl: '10s', onElected: (leadership) => this.poll(leadership) });
  }

  async last(): Promise<RateDto | undefined> {
    const rate = await this.redis.get('exchange-rate');
    return rate === null ? undefined : (JSON.parse(rate) as RateDto);
  }

  /** If this throws, another node takes over. */
  private async poll(leadership: Leadership): Promise<void> {
    const { signal } = leadership;
    while (!signal.aborted) {
      const dollarsForEuro = await this.bank.dollarsForEuro();
      const rate: RateDto = { dollarsForEuro, at: Date.now(), node: this.config.NODE_NAME };
      await fencedSet(this.redis, 'exchange-rate', JSON.stringify(rate), leadership);
      await setTimeout(1_000, undefined, { signal }).catch(() => {}); // ends early when the leadership ends
    }
  }
}
