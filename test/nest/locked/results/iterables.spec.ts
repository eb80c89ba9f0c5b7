import { expect, test } from '@jest/globals';
import { Controller, Get, Injectable, Param } from '@nestjs/common';
import { currentLock, Locked, LockBusyError, LockLostError } from 'nestjs-redis-lock';
import { recordEvents, rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../../support/servers/redis.js';
import { deferred, waitFor, type Deferred } from '../../../support/time/wait-for.js';
import { locksOf, NestFixture, PLATFORMS } from '../../support/nest-fixture.js';

@Injectable()
class Exports {
  started = 0;
  /** Whether the lock was still held when the generator cleaned up. */
  heldInFinally: boolean[] = [];
  failAt = Infinity;
  gate?: Deferred<void>;

  @Locked('export:<id>', { wait: 0 })
  async *rows(id: string, count = 3): AsyncGenerator<string> {
    this.started++;
    try {
      for (let row = 1; row <= count; row++) {
        if (row === this.failAt) throw new Error('the rows broke');
        yield `${await this.nested(id)}/${row};`;
        await this.gate?.promise;
      }
    } finally {
      await this.gate?.promise;
      this.heldInFinally.push(currentLock().held);
    }
  }

  @Locked('export:<id>', { wait: 0 })
  async nested(id: string): Promise<string> {
    return `${currentLock().key.replace(id, '')}${id}`;
  }

  @Locked('export:<id>', { wait: '20s' })
  async *waiting(id: string): AsyncGenerator<string> {
    this.started++;
    yield id;
  }

  @Locked('export:<id>', { wait: 0, returns: 'iterable' })
  iterable(id: string): AsyncIterable<string> {
    return this.plainRows(id);
  }

  private async *plainRows(id: string): AsyncGenerator<string> {
    yield `${id} ${currentLock().key}`;
    yield `${id} ${currentLock().key}`;
  }
}

@Controller()
class ExportController {
  constructor(private readonly service: Exports) {}

  @Get('rows/:id')
  rows(@Param('id') id: string): AsyncGenerator<string> {
    return this.service.rows(id);
  }
}

async function all(rows: AsyncIterable<string>): Promise<string[]> {
  const seen: string[] = [];
  for await (const row of rows) seen.push(row);
  return seen;
}

describeWithRedis('A locked async generator', () => {
  const fixture = NestFixture.use();

  async function start() {
    const app = await fixture.module({ providers: [Exports] });
    const [acquired, released] = [recordEvents(locksOf(app), 'acquired'), recordEvents(locksOf(app), 'released')];
    return { exports: app.get(Exports), acquired, released };
  }

  test('holds the lock from its first step to its end, and releases it exactly once', async () => {
    const { exports, acquired, released } = await start();
    const rows = exports.rows('7');
    expect(acquired).toEqual([]);
    const seen: string[] = [];
    for await (const row of rows) {
      seen.push(row);
      expect(await rejection(exports.rows('7').next())).toBeInstanceOf(LockBusyError);
    }
    expect(seen).toEqual(['export:7/1;', 'export:7/2;', 'export:7/3;']);
    expect(await fixture.isLocked('export:7')).toBe(false);
    expect([exports.started, acquired.length, released.length]).toEqual([1, 1, 1]);
    expect(exports.heldInFinally).toEqual([true]);
  });

  test('runs its finally block under the lock if the consumer exits early, and releases exactly once', async () => {
    const { exports, released } = await start();
    for await (const row of exports.rows('7', 1_000)) {
      if (row.includes('/2')) break;
    }
    expect(await fixture.isLocked('export:7')).toBe(false);
    expect(exports.heldInFinally).toEqual([true]);
    expect(released).toHaveLength(1);
  });

  test('releases the lock and passes on the error if it fails or its consumer throws into it', async () => {
    const { exports, released } = await start();
    exports.failAt = 2;
    await expect(all(exports.rows('7'))).rejects.toThrow('the rows broke');
    expect(await fixture.isLocked('export:7')).toBe(false);

    const rows = exports.rows('7');
    await rows.next();
    const error = new Error('the reader broke');
    expect(await rejection(rows.throw(error))).toBe(error);
    expect(await fixture.isLocked('export:7')).toBe(false);
    expect(exports.heldInFinally).toEqual([true, true]);
    expect(released).toHaveLength(2);
  });

  test('takes no lock if it is never read, and leaks none if it is closed while waiting', async () => {
    const { exports, acquired } = await start();
    await exports.waiting('7').return(undefined);
    expect([exports.started, acquired.length]).toEqual([0, 0]);

    const elsewhere = await fixture.lockElsewhere('export:7');
    const { requested } = await fixture.watchRequests('export:7');
    const rows = exports.waiting('7');
    const settled = Promise.all([rows.next(), rows.return('left')]);
    await requested();
    await elsewhere.release();
    await settled;
    await fixture.expectNothingLocked();
  });

  test('throws LockLostError after its last item if the lock was lost', async () => {
    const { exports } = await start();
    const rows = exports.rows('7', 1);
    await rows.next();
    await fixture.redis.del(fixture.redisKey('export:7'));
    expect(await rejection(rows.next())).toBeInstanceOf(LockLostError);
  });

  test("can be any async iterable with returns: 'iterable'", async () => {
    const { exports, released } = await start();
    expect(await all(exports.iterable('7'))).toEqual(['7 export:7', '7 export:7']);
    expect(released).toHaveLength(1);
  });

  for (const platform of PLATFORMS) {
    const startServer = async () => fixture.server({ controllers: [ExportController], providers: [Exports], platform });

    test.each<['read' | 'left', string]>([
      ['read', 'export:7/1;export:7/2;export:7/3;'],
      ['left', 'nobody reads it'],
    ])(`holds the lock while a handler streams it on ${platform}, until it is %s`, async (end, text) => {
      const server = await startServer();
      const released = recordEvents(server.locks, 'released');
      const service = server.app.get(Exports);
      const gate = deferred();
      service.gate = gate;
      fixture.closeLater(() => gate.resolve());

      const stream = await server.open('/rows/7');
      await stream.untilText('export:7/1;');
      expect(await fixture.lockedKeys()).toEqual(['export:7']);
      if (end === 'left') stream.leave();
      gate.resolve();
      expect(end === 'left' ? text : await stream.rest()).toBe(text);
      await fixture.expectNothingLocked();
      await waitFor(() => released.length > 0);
      expect(released).toHaveLength(1);
      expect(service.heldInFinally).toEqual([true]);
    });

    test(`causes a 429 on ${platform} if the lock is busy, because nothing has been sent yet`, async () => {
      const server = await startServer();
      await fixture.lockElsewhere('export:7');
      const { status, text } = await server.get('/rows/7');
      expect(status).toBe(429);
      expect(text).not.toContain('export:7');
    });
  }
});
