import { setTimeout as sleep } from 'node:timers/promises';
import { Controller, Param, Post } from '@nestjs/common';
import { currentLock, Locked } from 'nestjs-redis-lock';

@Controller('stock')
export class StockController {
  private inside = 0;

  /** Returns the number of concurrent calls, and this call's fencing token. */
  @Post(':id')
  @Locked('stock:<id>', { wait: '20s' })
  async take(@Param('id') id: string): Promise<{ id: string; inside: number; token: number }> {
    const inside = ++this.inside;
    await sleep(20);
    this.inside--;
    return { id, inside, token: currentLock().fencingToken };
  }
}
