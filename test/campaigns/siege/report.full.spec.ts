import { describe, expect, test } from '@jest/globals';
import { isGood, type Figure } from '../../../testkit/campaign/figures.ts';
import type { OrderRow } from '../../../scripts/siege/accounts.ts';
import type { Promised } from '../../../scripts/siege/crowd.ts';
import { figuresOf, type Siege } from '../../../scripts/siege/report.ts';
import type { Sale } from '../../../scripts/siege/sales.ts';

/** The order of a user, who has the same number. */
const row = (userId: number, more: Partial<OrderRow> = {}): OrderRow => ({
  id: `1-${userId}`,
  voucherId: 1,
  userId,
  status: 'pending',
  reason: null,
  ...more,
});

const promised = (userId: number, more: Partial<Promised> = {}): Promised => ({
  orderId: `1-${userId}`,
  voucherId: 1,
  userId,
  route: 'queued',
  isNew: true,
  askedAt: 5_000,
  ...more,
});

const users = Array.from({ length: 100 }, (_, index) => index + 1);
const sale: Sale = { voucherId: 1, stock: 110, openedAt: 1_000, isMixed: false, users: 0 };

/** Ten seconds, in which 100 users have bought a voucher of which there were 110. */
const good: Siege = {
  began: 1_000,
  sales: [sale],
  promises: users.map((user) => promised(user)),
  told: [{ orderId: '1-1', status: 'persisted' }],
  surprises: [],
  serverErrors: [],
  vouchers: [{ id: 1, stock: 10 }],
  orders: users.map((user) => row(user)),
  gates: new Map([[1, 10]]),
  losses: [],
  unfinished: [],
  locks: [],
  crashes: [],
  faults: { 'node killed': 7 },
  ms: 10_000,
  asked: 10_000,
};

const figure = (siege: Siege, name: string): Figure | undefined => figuresOf(siege).find((each) => each.name === name);

const rollout = { restarts: 7, failedJobs: [], forcedExits: [] };
const shutDown = '503 {"statusCode":503,"error":"LOCK_SHUTDOWN"}';

const refused = row(101, { status: 'refused', reason: 'Out of stock' });
const withRefusal: Partial<Siege> = { promises: [...good.promises, promised(101)], orders: [...good.orders, refused] };

describe('The report of a siege', () => {
  test('passes when the books balance', () => {
    expect(isGood(figuresOf(good))).toBe(true);
  });

  test.each<[string, Partial<Siege>, string]>([
    ['vouchers oversold', { sales: [{ ...sale, stock: 99 }] }, 'voucher 1: 100 orders, 99 in stock'],
    [
      'users with several orders',
      { orders: [...good.orders, row(7, { id: 'another' })] },
      'voucher 1, user 7: 1-7 and another',
    ],
    ['accepted orders lost', { orders: good.orders.slice(1) }, '1-1, by the queued route after 4.0 s'],
    [
      'books that do not add up',
      { vouchers: [{ id: 1, stock: 9 }] },
      'voucher 1: 9 in stock + 100 orders, but there were 110',
    ],
    ['promises that were not kept', withRefusal, '1-101: Out of stock'],
    ['wrong news of an order', { told: [{ orderId: '1-1', status: 'refused' }] }, '1-1 was refused, and is persisted'],
    ['wrong news of an order', { told: [{ orderId: '1-1', status: 'unknown' }] }, '1-1 was unknown, and is persisted'],
    [
      'gates that disagree with the database',
      { gates: new Map([[1, 11]]) },
      'voucher 1: 10 in stock, and the gate has 11',
    ],
    [
      'gates that disagree with the database',
      { gates: new Map() },
      'voucher 1: 10 in stock, and the gate has not opened',
    ],
    ['reservations and jobs left over', { unfinished: ['1-1 is reserved'] }, '1-1 is reserved'],
    ['locks that nobody gets any more', { locks: ['siege:lock:{order:1:1}'] }, 'siege:lock:{order:1:1}'],
    ['answers that nobody expects', { surprises: ['500 Internal server error'] }, '500 Internal server error'],
    ['nodes that ended by themselves', { crashes: ['node-1'] }, 'node-1'],
    ['jobs that failed', { rollout: { ...rollout, failedJobs: ['1-1'] } }, '1-1'],
    ['accepted requests that got a 5xx', { rollout, serverErrors: [shutDown] }, shutDown],
    ['shutdowns that did not finish', { rollout: { ...rollout, forcedExits: ['node-1'] } }, 'node-1'],
  ])('fails on a bad value for "%s": %j', (name, change, detail) => {
    expect(figure({ ...good, ...change }, name)).toMatchObject({ good: false, details: [detail] });
  });

  test.each<[string, Partial<Siege>]>([
    ['orders accepted', { promises: good.promises.slice(1) }],
    ['faults injected', { faults: { 'node killed': 5 } }],
    ['faults injected', { rollout: { ...rollout, restarts: 8 } }],
  ])('fails if the count of "%s" is too low', (name, change) => {
    expect(figure({ ...good, ...change }, name)?.good).toBe(false);
  });

  test('does not count requests that a closing server or a closed gate rejected', () => {
    const serverErrors = [
      '503 {"error":"Service Unavailable","message":"Service Unavailable","statusCode":503}',
      '503 {"message":"The sale is not open, please try again","error":"Service Unavailable","statusCode":503}',
    ];
    expect(isGood(figuresOf({ ...good, rollout, serverErrors }))).toBe(true);
  });

  test('counts a missing order separately only if Redis lost it in a data loss', () => {
    const siege = { ...good, orders: good.orders.slice(2), losses: [{ at: 6_000, orders: ['1-1'] }] };
    expect(figure(siege, 'orders that Redis forgot with its data')).toMatchObject({ value: 1, good: true });
    expect(figure(siege, 'accepted orders lost')?.details).toEqual(['1-2, by the queued route after 4.0 s']);
  });

  test.each<[string, Partial<Siege>]>([
    ['users also bought through the other route', { sales: [{ ...sale, isMixed: true }] }],
    ['Redis had lost the list of buyers', { losses: [{ at: 6_000, orders: [] }] }],
  ])('does not count a refusal as a broken promise if %s', (_, change) => {
    expect(figure({ ...good, ...withRefusal, ...change }, 'promises that were not kept')?.value).toBe(0);
  });

  test('allows an order to be reported as unknown if Redis has lost it, although a worker persists it later', () => {
    const siege = { ...good, told: [{ orderId: '1-1', status: 'unknown' }], losses: [{ at: 6_000, orders: ['1-1'] }] };
    expect(isGood(figuresOf(siege))).toBe(true);
  });
});
