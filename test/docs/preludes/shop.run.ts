// Implements shop.ts for the blocks that run. It needs a Redis at REDIS_URL, but no database.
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

export class Wallet implements declared.Wallet {
  id = 1;
  balance = 100;
  fence = null;
}

export class LedgerEntry implements declared.LedgerEntry {
  paymentId = 'payment-1';
  walletId = 1;
  amount = 10;
}

export class DatabaseModule {}

const module = await Test.createTestingModule({
  imports: [RedisLockModule.forRoot({ connection: process.env.REDIS_URL ?? '' })],
}).compile();

export const locks: typeof declared.locks = module.get(LockService);
export const dataSource: typeof declared.dataSource = new DataSource({ type: 'mysql' });
export const id: typeof declared.id = 7;
export const token: typeof declared.token = 1;

export const placeOrder: typeof declared.placeOrder = async (userId) => Object.assign(new Order(), { userId });
export const findPurchase: typeof declared.findPurchase = async () => null;
export const findOrder: typeof declared.findOrder = async (orderId) => Object.assign(new Order(), { id: orderId });
export const cancelOrder: typeof declared.cancelOrder = async () => undefined;
export const syncStock: typeof declared.syncStock = async () => undefined;
export const checkForFraud: typeof declared.checkForFraud = async () => undefined;
export const restock: typeof declared.restock = async () => 41;
