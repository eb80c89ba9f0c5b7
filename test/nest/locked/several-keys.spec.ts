import { expect, test } from '@jest/globals';
import { Controller, Injectable, Post } from '@nestjs/common';
import { currentLock, Locked, LockArgumentError, LockedHandler, lockKey } from 'nestjs-redis-lock';
import { attachLocks, RecordingLockService } from 'nestjs-redis-lock/testing';
import { from, lastValueFrom, type Observable } from 'rxjs';
import { rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

@Injectable()
class Accounts {
  @Locked(['account:<from>', 'account:<to>'], { wait: 0 })
  async transfer(from: number, to: number): Promise<readonly string[]> {
    const lock = currentLock();
    lock.assertHeld();
    return lock.keys.filter((key) => currentLock(key).fencingToken === lock.fencingTokens.get(key) && from && to);
  }

  @Locked(['account:<from>', lockKey`ledger`], { wait: 0 })
  async book(from: number): Promise<readonly string[]> {
    return this.transfer(from, 7);
  }

  @Locked((ids: readonly number[]) => ids.map((id) => lockKey`account:${id}`), { wait: 0 })
  async close(ids: readonly number[]): Promise<string> {
    return `${currentLock().key} of ${ids.length}`;
  }

  @Locked(['account:<id>', 'stream'], { returns: 'observable', wait: 0 })
  changes(id: number): Observable<string> {
    return from([`${id}`, currentLock().key]);
  }

  @Locked(['account:<id>', 'export'], { wait: 0 })
  async *export(id: number): AsyncGenerator<string> {
    yield `${id} ${currentLock().key}`;
  }
}

@Controller()
class AccountController {
  @Post('accounts/:from/to/:to')
  @LockedHandler(['account:<params.from:int>', 'account:<params.to:int>'], { wait: 0 })
  async transfer(): Promise<object> {
    return { keys: currentLock().keys };
  }
}

describeWithRedis('A method with several keys', () => {
  const fixture = NestFixture.use();

  test('holds all templates and lockKey values in the array', async () => {
    const accounts = (await fixture.module({ providers: [Accounts] })).get(Accounts);
    expect(await accounts.transfer(1, 2)).toEqual(['account:1', 'account:2']);
    expect(await accounts.transfer(2, 2)).toEqual(['account:2']);
    expect(await accounts.book(1)).toEqual(['account:1', 'account:7']);
    await fixture.expectNothingLocked();
  });

  test('rejects the call and frees the other keys if one is held elsewhere', async () => {
    const accounts = (await fixture.module({ providers: [Accounts] })).get(Accounts);
    const held = await fixture.lockElsewhere('account:2');
    expect(await rejection(accounts.transfer(1, 2))).toMatchObject({ code: 'LOCK_BUSY', key: 'account:2' });
    expect(await fixture.isLocked('account:1')).toBe(false);
    await held.release();
    await fixture.expectNothingLocked();
  });

  test('accepts a key function that returns several keys, but not an empty list', async () => {
    const accounts = (await fixture.module({ providers: [Accounts] })).get(Accounts);
    expect(await accounts.close([3, 4])).toBe('account:3, account:4 of 2');
    const error = await rejection(accounts.close([]));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect(error).toMatchObject({ message: expect.stringContaining('The list of keys is empty') });
    await fixture.expectNothingLocked();
  });

  test('holds the keys until its stream ends', async () => {
    const accounts = (await fixture.module({ providers: [Accounts] })).get(Accounts);
    expect(await lastValueFrom(accounts.changes(5))).toBe('account:5, stream');
    for await (const line of accounts.export(6)) {
      expect(line).toBe('6 account:6, export');
      expect(await fixture.isLocked('export')).toBe(true);
    }
    await fixture.expectNothingLocked();
  });

  test.each(PLATFORMS)('can be a handler that takes the keys from its request (%s)', async (platform) => {
    const server = await fixture.server({ controllers: [AccountController], platform });
    const response = await server.post('/accounts/1/to/2');
    expect(response).toMatchObject({ status: 201, json: { keys: ['account:1', 'account:2'] } });
    expect(await server.post('/accounts/1/to/x')).toMatchObject({ status: 400 });
    const held = await fixture.lockElsewhere('account:2');
    expect(await server.post('/accounts/1/to/2')).toMatchObject({ status: 429 });
    expect(await fixture.isLocked('account:1')).toBe(false);
    await held.release();
    await fixture.expectNothingLocked();
  });

  const wrong: [what: string, define: () => void, message: string][] = [
    ['no keys in @Locked', () => Locked([]), 'Pass at least one key'],
    ['a parameter that does not exist', () => Locked(['a:<id>', 'b:<idd>']), 'no parameter "idd"'],
    ['a value that is not a key', () => Locked(['a', 7 as never]), 'each key must be a template'],
    ['no keys in @LockedHandler', () => LockedHandler([]), 'Pass at least one key'],
    ['an unknown request part', () => LockedHandler(['a:<params.id>', 'b:<id>']), 'must start with one of'],
  ];
  test.each(wrong)('is rejected when the class is defined: %s', (_, decorator, message) => {
    const error = thrownBy(() => {
      class Wrong {
        async method(id: number): Promise<number> {
          return id;
        }
      }
      const descriptor = Object.getOwnPropertyDescriptor(Wrong.prototype, 'method');
      (decorator() as unknown as MethodDecorator)(Wrong.prototype, 'method', descriptor as PropertyDescriptor);
    });
    expect(error).toBeInstanceOf(LockArgumentError);
    expect(error).toMatchObject({ message: expect.stringContaining(message) });
  });

  test('is recorded by RecordingLockService with all of its keys', async () => {
    await using locks = new RecordingLockService();
    const accounts = attachLocks(new Accounts(), locks);
    await accounts.transfer(1, 2);
    await locks.run('x', () => undefined);
    expect(locks.keys).toEqual(['account:1', 'account:2', 'x']);
    expect(locks.calls[0]).toEqual({
      method: 'acquire',
      key: 'account:1, account:2',
      keys: ['account:1', 'account:2'],
      template: 'account:<>, account:<>',
      options: { wait: 0 },
    });
  });
});
