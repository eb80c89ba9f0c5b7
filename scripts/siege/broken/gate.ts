// Loaded before the app. Adds a race to the gate, which now reads first and writes a moment later.
import { setTimeout as sleep } from 'node:timers/promises';
import { moduleOfApp } from './app.ts';

const { Gate } = await moduleOfApp('queued/gate.js');

Gate.prototype.reserve = async function (this: any, voucherId: number, userId: number) {
  const { client, runId } = this.redis;
  const [gate, buyers] = [this.gateKey(voucherId), this.buyersKey(voucherId)];
  const [server, stock] = await client.hmget(gate, 'server', 'stock');
  if (runId === '' || server !== runId) return { outcome: 'closed' };
  const purchased = await client.hget(buyers, userId);
  if (purchased) return { outcome: 'purchased', orderId: purchased };
  if (stock < 1) return { outcome: 'soldOut' };
  await sleep(20);
  const micros = Math.round((performance.timeOrigin + performance.now()) * 1_000);
  const orderId = `${voucherId}-${userId}-${micros}`;
  await client.hset(gate, 'stock', stock - 1);
  await client.hset(buyers, userId, orderId);
  await client.zadd(this.redis.key('reserved'), micros, orderId);
  await client.zadd(this.redis.key('outbox'), micros, orderId);
  return { outcome: 'reserved', orderId };
};
