import { describe, expect, test } from '@jest/globals';
import { SetMetadata } from '@nestjs/common';
import { LockDashboardModule } from 'nestjs-redis-lock/dashboard';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { thrownBy } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { AdminGuard } from './support/dashboard-app.js';

describe('LockDashboardModule', () => {
  test.each([
    ['without guards', { path: 'locks' }],
    ['with no guard in the list', { path: 'locks', guards: [] }],
    ['with "insecure: false"', { path: 'locks', insecure: false }],
    ['with only decorators', { path: 'locks', decorators: [SetMetadata('public', true)] }],
  ])('refuses to start %s', (_, options) => {
    expect(thrownBy(() => LockDashboardModule.forRoot(options))).toMatchObject({
      code: 'LOCK_ARGUMENT',
      message: expect.stringMatching(/set "guards".*set "insecure" to true/),
    });
  });

  test.each([[SetMetadata('public', true)], [['public']]])('refuses %p as "decorators"', (decorators) => {
    const options = { path: 'locks', guards: [AdminGuard], decorators: decorators as never };
    expect(() => LockDashboardModule.forRoot(options)).toThrow(/"decorators".* a list of decorators/);
  });
});

describeWithRedis('LockDashboardModule in an application', () => {
  const fixture = NestFixture.use();

  const warnings = (): string[] => fixture.logs.of('warn').filter((line) => line.includes('LockDashboardModule'));

  test('warns at each start that anyone can see the locks', async () => {
    await fixture.server({ imports: [LockDashboardModule.forRoot({ path: 'locks', insecure: true })] });
    expect(warnings()).toEqual([expect.stringContaining('anyone who can reach "/locks" can see all locks. Set')]);
  });

  test('also warns if anyone can run and pause tasks', async () => {
    await fixture.server({
      imports: [LockDashboardModule.forRoot({ path: 'locks', insecure: true, taskActions: true })],
    });
    expect(warnings()).toEqual([expect.stringContaining('can see all locks, and run and pause all tasks. Set')]);
  });

  test('does not warn if it has guards', async () => {
    await fixture.server({ imports: [LockDashboardModule.forRoot({ path: 'locks', guards: [AdminGuard] })] });
    expect(warnings()).toEqual([]);
  });

  test('is read-only unless "actions" is set', async () => {
    const server = await fixture.server({
      imports: [LockDashboardModule.forRoot({ path: 'locks', insecure: true })],
    });
    const lock = await server.locks.acquire('order:7');
    const release = { action: 'release', key: 'order:7' };
    const { status, json } = await server.post('/locks', release, { 'sec-fetch-site': 'same-origin' });
    expect([status, json]).toEqual([403, { message: 'This page is read-only.', reason: 'not_allowed' }]);
    expect(lock.signal.aborted).toBe(false);
    await lock.release();
  });
});
