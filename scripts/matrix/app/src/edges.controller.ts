import { EventEmitter, once } from 'node:events';
import { Controller, Post, UseGuards } from '@nestjs/common';
import { LockBusyError, LockService } from 'nestjs-redis-lock';

/** Exercises behaviour that depends on the Nest version: the exception filter and the order of shutdown hooks. */
@Controller('edges')
export class EdgesController {
  private readonly events = new EventEmitter();

  constructor(private readonly locks: LockService) {}

  /** No interceptor sees the error of a guard. */
  @Post('guarded')
  @UseGuards({ canActivate: () => Promise.reject(new LockBusyError('secret-key', 'held', undefined)) })
  guarded(): void {}

  @Post('once')
  once(): Promise<string> {
    return this.locks.run('shared', () => 'locked', { wait: 0 });
  }

  /** A request that is in flight at SIGTERM, and acquires its lock afterwards. */
  @Post('late')
  async late(): Promise<string> {
    console.log('The request waits for SIGTERM');
    await once(this.events, 'shutdown');
    return this.locks.run('late', () => 'locked');
  }

  beforeApplicationShutdown(): void {
    this.events.emit('shutdown');
  }

  /** BullMQ waits for its running jobs in this hook. */
  async onApplicationShutdown(): Promise<void> {
    await this.locks.run('last', () => console.log('The last hook got its lock'));
  }
}
