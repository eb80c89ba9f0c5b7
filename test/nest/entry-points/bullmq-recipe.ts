import { Processor, WorkerHost } from '@nestjs/bullmq';
import { DelayedError, type Job } from 'bullmq';
import { isLockError, Locked, type LockErrorCode } from 'nestjs-redis-lock';

const TRY_LATER = new Set<LockErrorCode>(['LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_UNAVAILABLE', 'LOCK_SHUTDOWN']);

@Processor('orders')
export class OrdersProcessor extends WorkerHost {
  override async process(job: Job<{ id: number }>, token?: string): Promise<string> {
    try {
      return await this.settle(job.data.id);
    } catch (error) {
      if (!isLockError(error) || !TRY_LATER.has(error.code)) throw error;
      await job.moveToDelayed(Date.now() + 1_000, token);
      throw new DelayedError();
    }
  }

  @Locked('order:<id>', { wait: '1s' }) // several times as long as the work
  async settle(id: number): Promise<string> {
    return `order ${id} is settled`;
  }
}
