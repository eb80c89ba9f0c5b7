// The same as shop.ts, for the blocks that are run: with a Redis at REDIS_URL, and without a database.
import { Test } from '@nestjs/testing';
import { LockService, RedisLockModule } from 'nestjs-redis-lock';
import { DataSource } from 'typeorm';
import type * as declared from './shop.js';

export class Order implements declared.Order {
  id = 1;
  userId = 7;
  status: declared.Order['status'] = 'pending';
  fence = 0;
}

export class Receipt implements declared.Receipt {
  id = 'receipt-1';
}

const module = await Test.createTestingModule({
  imports: [RedisLockModule.forRoot({ connection: process.env.REDIS_URL ?? '' })],
}).compile();

export const locks: typeof declared.locks = module.get(LockService);
export const dataSource: typeof declared.dataSource = new DataSource({ type: 'mysql' });
export const id: typeof declared.id = 7;
export const token: typeof declared.token = 1;

export const placeOrder: typeof declared.placeOrder = async (userId) => Object.assign(new Order(), { userId });
export const findOrder: typeof declared.findOrder = async (orderId) => Object.assign(new Order(), { id: orderId });
export const cancelOrder: typeof declared.cancelOrder = async () => undefined;
export const pay: typeof declared.pay = async () => new Receipt();
export const restock: typeof declared.restock = async () => 41;

/** Replaces the method, as such decorators do. */
export const Transactional: typeof declared.Transactional = () => (_target, _name, descriptor: PropertyDescriptor) => {
  const method = descriptor.value as (...args: unknown[]) => unknown;
  descriptor.value = async function transactional(this: unknown, ...args: unknown[]) {
    return method.apply(this, args);
  };
};

export const Transaction: typeof declared.Transaction = () => () => undefined;
