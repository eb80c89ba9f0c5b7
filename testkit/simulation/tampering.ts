import { FENCE } from './key-state.ts';
import type { Fault, Plan } from './plan.ts';
import type { RedisServer } from './redis/server.ts';
import type { World } from './world/world.ts';

export type Tampering = 'lock is deleted' | 'lock expires' | 'queue is deleted';

/** Changes a key's data directly, as an operator or eviction can. Only the locks that this key has now may be lost. */
export function tamper(world: World, { kind, pick }: Fault) {
  const { plan, scheduler, home, servers } = world;
  const key = tamperedKey(plan, pick);
  const tampering = kind as Tampering;
  if (home) scheduler.as(home, () => inMemory(world, key, tampering));
  for (const server of servers) inRedis(world, server, key, tampering);
  return `"${key}": its ${kind}`;
}

export function tamperedKey({ mixed }: Plan, pick: number) {
  return mixed?.keys[Math.floor(pick * mixed.keys.length)] ?? 'a';
}

function inRedis(world: World, server: RedisServer, key: string, kind: Tampering) {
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

/** Uses the store's private members. */
function inMemory({ store, ledger, library }: World, key: string, kind: Tampering) {
  const { holds, shares, queues, tokens } = store as any;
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
