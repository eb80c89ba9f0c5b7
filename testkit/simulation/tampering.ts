import { FENCE } from './key-state.ts';

/**
 * @typedef {import('./world/world.ts').World} World
 * @typedef {'lock is deleted' | 'lock expires' | 'queue is deleted'} Tampering
 */

/**
 * Changes a key's data directly, as an operator or eviction can. Only the locks that this key has now may be lost.
 *
 * @param {World} world
 * @param {import('./plan.ts').Fault} fault
 */
export function tamper(world, { kind, pick }) {
  const { plan, scheduler, home, servers } = world;
  const key = tamperedKey(plan, pick);
  const tampering = /** @type {Tampering} */ (kind);
  if (home) scheduler.as(home, () => inMemory(world, key, tampering));
  for (const server of servers) inRedis(world, server, key, tampering);
  return `"${key}": its ${kind}`;
}

/** @param {import('./plan.ts').Plan} plan @param {number} pick */
export function tamperedKey({ mixed }, pick) {
  return mixed?.keys[Math.floor(pick * mixed.keys.length)] ?? 'a';
}

/**
 * @param {World} world
 * @param {import('./redis/server.ts').RedisServer} server
 * @param {string} key
 * @param {Tampering} kind
 */
function inRedis(world, server, key, kind) {
  const { data } = server;
  const name = `lock:{${key}}`;
  if (kind === 'queue is deleted') return void data.entries.delete(`${name}:queue`);
  server.tick(world.scheduler.now);
  if (!data.EXISTS(name)) return;
  // A key lasts to the end of its last ms.
  world.ledger.force(key, Number(data.GET(FENCE)), kind === 'lock expires' ? 2 : 0);
  const holders = data.entries.get(name)?.value;
  if (kind === 'lock is deleted') data.DEL(name);
  else if (Array.isArray(holders))
    for (const { member } of holders.slice()) data.ZADD(name, String(data.nowMs + 1), member);
  // Only waiters keep a set of shares beyond its last lease.
  if (!Array.isArray(holders) || !data.EXISTS(`${name}:queue`)) data.PEXPIRE(name, '1');
}

/** Uses the store's private members. @param {World} world @param {string} key @param {Tampering} kind */
function inMemory({ store, ledger, library }, key, kind) {
  const { holds, shares, queues, tokens } = /** @type {any} */ (store);
  if (kind === 'queue is deleted') {
    for (const each of [queues, shares.queues]) while (each.size(key) > 0) each.shift(key);
    return;
  }
  ledger.force(key, tokens.highest);
  const expiresAt = library.leaseNow() + 1;
  const hold = holds.find(key);
  if (hold && kind === 'lock expires') holds.put(key, { member: hold.member, token: hold.token, expiresAt });
  else holds.remove(key);
  for (const holder of shares.holdersOf(key)) {
    // Mark the grant as confirmed, or its expiry would drop the client's other callers from the queue.
    if (kind === 'lock expires') shares.scheduleExpiry(key, Object.assign(holder, { expiresAt, confirmed: true }));
    else shares.remove(key, holder);
  }
}
