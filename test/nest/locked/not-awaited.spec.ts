import { expect, test } from '@jest/globals';
import { Controller, Injectable, Post } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { LockArgumentError, Locked, LockedHandler } from 'nestjs-redis-lock';
import { BehaviorSubject, firstValueFrom, Observable } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

type Work = () => unknown;

@Injectable()
class Accounts {
  @Locked('account:<id>')
  async deposit(id: number, work: Work) {
    await work();
    return id;
  }

  @Locked('account:<0>', { reentrant: true })
  async bonus(_id: number | string, work: Work) {
    await work();
  }

  @OnEvent('deposit')
  @Locked('account:<0>')
  async listener(_id: number, work: Work) {
    await work();
  }

  @Locked('account:<0>', { reentrant: true })
  @OnEvent('awaited')
  async explicitListener(id: number) {
    return id;
  }

  @Locked('account:<0>', { wait: 0, onBusy: 'skip' })
  async audit(id: number): Promise<number | undefined> {
    return id;
  }

  @Locked('account:7', { reentrant: true })
  watch(depth: number): Observable<number> {
    return depth === 0 ? new BehaviorSubject(1) : this.watch(depth - 1);
  }
}

@Controller()
class Deposits {
  work: Work = () => undefined;

  @Post('deposits')
  @LockedHandler('account:7')
  async deposit() {
    return await this.work();
  }
}

describeWithRedis('Un-awaited work inside a lock', () => {
  const fixture = NestFixture.use();
  const start = async () => {
    const app = await fixture.module({ imports: [EventEmitterModule.forRoot()], providers: [Accounts] });
    return { accounts: app.get(Accounts), events: app.get(EventEmitter2), locks: locksOf(app) };
  };

  test('waits for the lock if it is detached, so that no update is lost', async () => {
    const { accounts, events, locks } = await start();
    let balance = 0;
    let emitted: Promise<unknown> | undefined;
    await accounts.deposit(7, async () => {
      const read = balance;
      emitted = locks.detached(async () => events.emitAsync('deposit', 7, () => balance++));
      await fixture.redis.ping();
      balance = read + 100;
    });
    await emitted;
    expect(balance).toBe(101);
    expect(fixture.logs.of('warn')).toEqual([]);
    expect(() => locks.detached(emitted as never)).toThrow(LockArgumentError);
  });

  test.each(['@Locked', '@LockedHandler'])(
    'waits for the lock of %s if it is a listener or a timer',
    async (holder) => {
      const imports = [EventEmitterModule.forRoot()];
      const server = await fixture.server({ imports, providers: [Accounts], controllers: [Deposits] });
      const [accounts, heard] = [server.app.get(Accounts), deferred()];
      let [balance, runs] = [0, 0];
      const listen = () => {
        balance++;
        if (++runs === 2) heard.resolve();
      };
      const work = async () => {
        const read = balance;
        server.app.get(EventEmitter2).emit('deposit', 7, listen);
        await new Promise((resolve) => setTimeout(() => (void accounts.deposit(7, listen), resolve(undefined))));
        await fixture.redis.ping();
        // An awaited call gets in, ahead of both.
        expect(await accounts.audit(7)).toBe(7);
        balance = read + 100;
      };
      server.app.get(Deposits).work = work;
      await (holder === '@Locked' ? accounts.deposit(7, work) : server.post('/deposits'));
      await heard.promise;
      expect(balance).toBe(102);
      expect(fixture.logs.of('warn')).toEqual([]);
    },
  );

  test('causes one warning for all keys if it is skipped', async () => {
    const { accounts } = await start();
    for (const id of [7, 8]) {
      const audited = deferred<unknown>();
      await accounts.deposit(id, async () => {
        void accounts.audit(id).then((result) => audited.resolve(result));
        expect(await audited.promise).toBeUndefined();
      });
    }
    expect(fixture.logs.of('warn')).toEqual([
      expect.stringMatching(/Accounts\.audit was started inside the lock of Accounts\.deposit.*"reentrant: true"/u),
    ]);
  });

  test('causes one warning for all keys if a call with reentrant: true outlives its parent', async () => {
    const { accounts } = await start();
    for (const id of [7, 8]) {
      const end = deferred();
      let nested: Promise<void> | undefined;
      await accounts.deposit(id, async () => {
        nested = accounts.bonus(id, async () => end.promise);
        await fixture.redis.ping();
      });
      end.resolve();
      await nested;
    }
    expect(fixture.logs.of('warn')).toEqual([
      expect.stringMatching(/Accounts\.bonus was still running when Accounts\.deposit ended.*locks\.detached/u),
    ]);
  });

  test('causes one warning for all keys if only the nested call is a method', async () => {
    const { accounts, locks } = await start();
    for (const id of ['ann', 'bob']) {
      const end = deferred();
      let nested: Promise<unknown> | undefined;
      await locks.run(`account:${id}`, async () => {
        nested = accounts.bonus(id, async () => end.promise);
        await fixture.redis.ping();
      });
      end.resolve();
      await nested;
    }
    expect(fixture.logs.of('warn')).toEqual([expect.stringContaining('Accounts.bonus')]);
  });

  test('is not reported for awaited calls, awaited listeners or nested Observables', async () => {
    const { accounts, events } = await start();
    await accounts.deposit(7, async () => Promise.all([accounts.bonus(7, () => 1), events.emitAsync('awaited', 7)]));
    await accounts.deposit(7, async () => events.emitAsync('deposit', 7, () => undefined));
    await firstValueFrom(accounts.watch(2));
    await fixture.expectNothingLocked();
    expect(fixture.logs.of('warn')).toEqual([]);
  });
});
