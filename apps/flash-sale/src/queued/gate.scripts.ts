import type { Result } from 'ioredis';

/**
 * Reserves one voucher, or returns the reason for refusing. The checks and the writes are atomic.
 *
 * KEYS: the gate, its buyers, all reservations, the outbox. ARGV: voucher, user, run id of the server.
 * Returns `{ 'reserved', order }`, `{ 'purchased', order }`, `{ 'closed' }`, `{ 'early' }`, `{ 'late' }` or `{
 * 'soldOut' }`.
 */
const RESERVE = /* lua */ `
local server, begins, ends, stock = (table.unpack or unpack)(redis.call('HMGET', KEYS[1], 'server', 'begin', 'end', 'stock'))
if server ~= ARGV[3] then return { 'closed' } end
local time = redis.call('TIME')
local micros = time[1] * 1000000 + time[2]
if micros < begins * 1000 then return { 'early' } end
if micros >= ends * 1000 then return { 'late' } end
local purchased = redis.call('HGET', KEYS[2], ARGV[2])
if purchased then return { 'purchased', purchased } end
if tonumber(stock) < 1 then return { 'soldOut' } end
local order = string.format('%s-%s-%.0f', ARGV[1], ARGV[2], micros)
redis.call('HINCRBY', KEYS[1], 'stock', -1)
redis.call('HSET', KEYS[2], ARGV[2], order)
redis.call('ZADD', KEYS[3], micros, order)
redis.call('ZADD', KEYS[4], micros, order)
return { 'reserved', order }`;

/**
 * Closes a gate, unless a later holder of the lock has already closed it.
 *
 * KEYS: the gate. ARGV: fencing token, run id of the server. Returns 1, or 0 if the token is stale.
 */
const CLOSE = /* lua */ `
if tonumber(redis.call('HGET', KEYS[1], 'fence') or 0) > tonumber(ARGV[1]) then return 0 end
redis.call('HDEL', KEYS[1], 'server')
redis.call('HSET', KEYS[1], 'fence', ARGV[1], 'closedOn', ARGV[2])
redis.call('EXPIRE', KEYS[1], 86400)
return 1`;

/**
 * Lowers the stock of a gate.
 *
 * KEYS: the gate. ARGV: fencing token, the maximum stock. Returns 1, or 0 if nothing changed.
 */
const LOWER = /* lua */ `
local fence, stock = (table.unpack or unpack)(redis.call('HMGET', KEYS[1], 'fence', 'stock'))
if not stock or tonumber(fence) > tonumber(ARGV[1]) or tonumber(stock) <= tonumber(ARGV[2]) then return 0 end
redis.call('HSET', KEYS[1], 'stock', ARGV[2])
return 1`;

/**
 * Adds buyers to a gate, unless a later holder of the lock has rebuilt it.
 *
 * KEYS: the gate, its buyers. ARGV: fencing token, and pairs of user and order.
 * Returns the number of buyers without the field `none`, or 0 if nothing changed.
 */
const ADD_BUYERS = /* lua */ `
local fence = redis.call('HGET', KEYS[1], 'fence')
if not fence or tonumber(fence) > tonumber(ARGV[1]) or redis.call('EXISTS', KEYS[2]) == 0 then return 0 end
redis.call('HSET', KEYS[2], (table.unpack or unpack)(ARGV, 2))
return redis.call('HLEN', KEYS[2]) - 1`;

/**
 * Counts the buyers of several gates, and reads the reservations at the same moment.
 *
 * KEYS: all reservations, and each gate's buyers. Returns the reservations, and each count without the field `none`.
 */
const COUNT_BUYERS = /* lua */ `
local counts = {}
for i = 2, #KEYS do counts[i - 1] = redis.call('HLEN', KEYS[i]) - 1 end
return { redis.call('ZRANGE', KEYS[1], 0, -1), counts }`;

/**
 * Opens a gate that was closed with the same fencing token, and removes the settled reservations. If the server has
 * restarted since, the gate stays closed, because the server may have lost data that was counted.
 *
 * KEYS: the gate, its buyers, its new buyers, all reservations, the outbox, the vouchers with gates.
 * ARGV: fencing token, voucher, total, begin (ms), end (ms), stock, and the settled reservations.
 * Returns 1, or 0 if a later holder has closed the gate.
 */
const OPEN = /* lua */ `
if redis.call('HGET', KEYS[1], 'fence') ~= ARGV[1] then return 0 end
local server = redis.call('HGET', KEYS[1], 'closedOn')
redis.call('HSET', KEYS[1], 'server', server, 'total', ARGV[3], 'begin', ARGV[4], 'end', ARGV[5], 'stock', ARGV[6])
redis.call('HSET', KEYS[3], 'none', '') -- so that there is something to expire
redis.call('RENAME', KEYS[3], KEYS[2])
for i = 7, #ARGV do
  redis.call('ZREM', KEYS[4], ARGV[i])
  redis.call('ZREM', KEYS[5], ARGV[i])
end
local dayAfter = ARGV[5] + 86400000
local isOver = redis.call('TIME')[1] * 1000 > dayAfter
redis.call(isOver and 'SREM' or 'SADD', KEYS[6], ARGV[2])
redis.call('PEXPIREAT', KEYS[1], dayAfter)
redis.call('PEXPIREAT', KEYS[2], dayAfter)
return 1`;

declare module 'ioredis' {
  interface RedisCommander<Context> {
    reserveOrder(...args: (string | number)[]): Result<[outcome: string, orderId?: string], Context>;
    closeGate(...args: (string | number)[]): Result<0 | 1, Context>;
    openGate(...args: (string | number)[]): Result<0 | 1, Context>;
    lowerGate(...args: (string | number)[]): Result<0 | 1, Context>;
    addBuyers(...args: (string | number)[]): Result<number, Context>;
    countBuyers(numberOfKeys: number, keys: string[]): Result<[reserved: string[], counts: number[]], Context>;
  }
}

/** The `scripts` option for ioredis, which turns each script into a method. */
export const scripts = {
  reserveOrder: { numberOfKeys: 4, lua: RESERVE },
  closeGate: { numberOfKeys: 1, lua: CLOSE },
  openGate: { numberOfKeys: 6, lua: OPEN },
  lowerGate: { numberOfKeys: 1, lua: LOWER },
  addBuyers: { numberOfKeys: 2, lua: ADD_BUYERS },
  countBuyers: { lua: COUNT_BUYERS },
};
