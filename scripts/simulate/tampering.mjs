/**
 * @typedef {import('./world/world.mjs').World} World
 * @typedef {'lock is deleted' | 'lock expires' | 'queue is deleted'} Tampering
 */

/**
 * Changes a key's data directly, as an operator or eviction can.
 *
 * @param {World} world
 * @param {import('./plan.mjs').Fault} fault
 */
export function tamper(world, { kind, pick }) {
  const { plan, scheduler, home, servers } = world;
  const keys = plan.mixed?.keys ?? [];
  const key = keys[Math.floor(pick * keys.length)] ?? 'a';
  const tampering = /** @type {Tampering} */ (kind);
  if (home) scheduler.as(home, () => inMemory(world, key, tampering));
  for (const server of servers) inRedis(world, server, `lock:{${key}}`, tampering);
  return `"${key}": its ${kind}`;
}

/**
 * @param {World} world
 * @param {import('./redis/server.mjs').RedisServer} server
 * @param {string} name
 * @param {Tampering} kind
 */
function inRedis(world, server, name, kind) {
  const { data } = server;
  if (kind === 'queue is deleted') return void data.entries.delete(`${name}:queue`);
  world.allowLoss(server);
  if (!data.EXISTS(name)) return;
  const holders = data.entries.get(name)?.value;
  if (kind === 'lock is deleted') data.DEL(name);
  else if (Array.isArray(holders))
    for (const { member } of holders.slice()) data.ZADD(name, String(data.nowMs + 1), member);
  else data.PEXPIRE(name, '1');
}

/** Uses the store's private members. @param {World} world @param {string} key @param {Tampering} kind */
function inMemory({ store, ledger, library }, key, kind) {
  const { holds, shares, queues, tokens } = /** @type {any} */ (store);
  if (kind === 'queue is deleted') {
    for (const each of [queues, shares.queues]) while (each.size(key) > 0) each.shift(key);
    return;
  }
  ledger.allowLoss(tokens.highest + library.port.RESERVED_SHARE_TOKENS);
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
