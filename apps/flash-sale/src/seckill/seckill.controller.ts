import { Controller, Param, Post } from '@nestjs/common';
import { ApiCreatedResponse, ApiOperation, ApiParam } from '@nestjs/swagger';
import { lockKey, Locked } from 'nestjs-redis-lock';
import { PositiveIntPipe } from '../http/positive-int.pipe.js';
import { UserId } from '../http/user-id.decorator.js';
import { ProcessLocks } from './process-locks.js';
import { SeckillService, type Purchase } from './seckill.service.js';

/** Three ways to lock the same method. Copy the first; the other two are here for comparison. */
@Controller('voucher-order/seckill')
export class SeckillController {
  constructor(
    private readonly seckill: SeckillService,
    private readonly processLocks: ProcessLocks,
  ) {}

  @Post(':voucherId')
  @ApiParam({ name: 'voucherId', example: 1 })
  @ApiOperation({
    summary: 'The recommended lock. It excludes all nodes, and is renewed for as long as the work takes.',
  })
  @ApiCreatedResponse({ type: Object })
  @Locked('order:<userId>:<voucherId>')
  buy(@UserId() userId: number, @Param('voucherId', PositiveIntPipe) voucherId: number): Promise<Purchase> {
    return this.seckill.buy(userId, voucherId);
  }

  @Post(':voucherId/simple')
  @ApiParam({ name: 'voucherId', example: 1 })
  @ApiOperation({
    summary: 'A fixed lease. It excludes all nodes, but expires after 10 s even if the work is still running.',
  })
  @ApiCreatedResponse({ type: Object })
  @Locked('order:<userId>:<voucherId>', { ttl: '10s', wait: '2s', renew: false, reentrant: false })
  buySimple(@UserId() userId: number, @Param('voucherId', PositiveIntPipe) voucherId: number): Promise<Purchase> {
    return this.seckill.buy(userId, voucherId);
  }

  @Post(':voucherId/in-process')
  @ApiParam({ name: 'voucherId', example: 1 })
  @ApiOperation({
    summary:
      "WRONG with more than one node, because other nodes can't see an in-memory mutex. It is correct on a single node.",
  })
  @ApiCreatedResponse({ type: Object })
  buyInProcess(@UserId() userId: number, @Param('voucherId', PositiveIntPipe) voucherId: number): Promise<Purchase> {
    return this.processLocks.run(lockKey`order:${userId}:${voucherId}`, () => this.seckill.buy(userId, voucherId));
  }
}
