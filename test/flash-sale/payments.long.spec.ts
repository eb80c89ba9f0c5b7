import { expect, jest, test } from '@jest/globals';
import { Logger } from '@nestjs/common';
import { getRepositoryToken } from '@nestjs/typeorm';
import type { Repository } from 'typeorm';
import { Payment } from '../../apps/flash-sale/src/payments/payment.entity.js';
import { describeWithMariadb } from '../support/servers/redis.js';
import { useNodes } from './support/use-nodes.js';

describeWithMariadb('POST /payments/callback', () => {
  const { nodes, node } = useNodes(2);
  const payments = (): Repository<Payment>[] =>
    nodes.map(({ app }) => app.get<Repository<Payment>>(getRepositoryToken(Payment)));
  const callback = (id: string) => ({ id, orderId: '1-7-1765900000000000', cents: 990 });

  test('books a payment once, however often the provider calls any node, and returns the same response each time', async () => {
    const inserts = payments().map((repository) => jest.spyOn(repository, 'insert'));
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const calls = [...nodes, ...nodes, ...nodes].map((node) => node.post('/payments/callback', callback('evt_1')));
    const [first, ...others] = await Promise.all(calls);
    expect(first).toMatchObject({ status: 200, body: { ...callback('evt_1'), bookedAt: expect.any(String) } });
    for (const other of others) expect(other).toMatchObject({ status: 200, body: first?.body });
    expect(inserts.flatMap(({ mock }) => mock.calls)).toHaveLength(1);
    expect(warn).not.toHaveBeenCalledWith(expect.stringContaining('REPEAT_DIFFERS'));
  });

  test('books a payment once even if Redis has lost the result', async () => {
    const { redis, prefix } = node(0);
    const { body } = await node(0).post('/payments/callback', callback('evt_2'));
    expect(await redis.del(await redis.keys(`${prefix}:lock:*evt_2*`))).toBeGreaterThan(0);
    expect(await node(1).post('/payments/callback', callback('evt_2'))).toMatchObject({ status: 200, body });
    expect(await payments()[0]?.countBy({ id: 'evt_2' })).toBe(1);
  });

  test('rejects an invalid payment', async () => {
    for (const wrong of [{ id: 'a b' }, { orderId: '' }, { cents: 0 }, { cents: 9.9 }]) {
      const response = await node(0).post('/payments/callback', { ...callback('evt_3'), ...wrong });
      expect(response).toMatchObject({ status: 400 });
    }
  });
});
