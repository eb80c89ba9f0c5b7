import { expect, test } from '@jest/globals';
import { Injectable, type OnApplicationBootstrap } from '@nestjs/common';
import { LockService, type Election } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
import { NestFixture } from '../support/nest-fixture.js';

@Injectable()
class Scheduler implements OnApplicationBootstrap {
  election!: Election;
  readonly history: string[] = [];

  constructor(private readonly locks: LockService) {}

  onApplicationBootstrap(): void {
    this.election = this.locks.elect('scheduler', {
      onElected: () => this.history.push('elected'),
      onRevoked: async (reason) => {
        await this.locks.run('last words', () => this.history.push(reason));
      },
    });
  }
}

describeWithRedis('Leader election in an application', () => {
  const fixture = NestFixture.use();

  test('ends the term when the application closes, and elects the next leader at once', async () => {
    const start = async () => {
      const app = await fixture.module({ providers: [Scheduler], lock: { shutdown: { drain: '30s' } } });
      return { app, scheduler: app.get(Scheduler) };
    };
    const one = await start();
    await waitFor(() => one.scheduler.election.isLeader);
    const other = await start();
    expect(other.scheduler.election.isLeader).toBe(false);
    await one.app.close();
    await waitFor(() => other.scheduler.election.isLeader);
    expect(one.scheduler.history).toEqual(['elected', 'shutdown']);
    await other.app.close();
    expect(other.scheduler.history).toEqual(['elected', 'shutdown']);
    expect(other.scheduler.election.isLeader).toBe(false);
    await fixture.expectNothingLocked();
  });
});
