import { parentPort, workerData } from 'node:worker_threads';
import { driftOf, elapsedSince, now } from '../shared/clock.js';
import { time } from '../shared/time.js';
import type { LockStore, RenewCommand, RenewReply } from '../store/lock-store.js';
import { Login, type Secret } from '../store/redis/ioredis/login.js';
import { RedisLockStore } from '../store/redis/redis.store.js';
import { RedlockLockStore } from '../store/redlock/redlock.store.js';
import { PULSE, type ServerRef, type ClientSource, type Pulse, type ThreadMessage } from './messages.js';
import { FIELD, slotsIn, type Slot } from './slots.js';

/** How long the thread waits before it checks the slots again, in ms. */
const CHECK_MS = { min: 5, max: 1_000 };

/** The delay before a failed renewal is retried: a fraction of the lease, and an upper limit in ms. */
const RETRY = { part: 1 / 15, maxMs: 1_000 };

interface Client {
  readonly store: LockStore;
  readonly maxBlockedMs: number;
  /** Receives the newest secret of a server from the owner, the thread that holds the locks. */
  readonly receive: (node: number, secret: Secret) => void;
}

const { pulse, clockOrigin } = workerData as { pulse: Pulse; clockOrigin: number };
if (process.versions['bun'] || process.versions['deno']) {
  // They start this clock at zero in each thread, so set it to the owner's. Only this step relies on the wall clock.
  const { machineNow } = time;
  const behindMs = time.wallNow() - machineNow() - clockOrigin;
  time.machineNow = () => machineNow() + behindMs;
}
const clients = new Map<number, Client>();
const slots: Slot[] = [];
let timer: NodeJS.Timeout | undefined;

parentPort?.on('message', (message: ThreadMessage) => {
  if ('page' in message) slots.push(...slotsIn(message.page));
  else if ('lookAt' in message) checkBy(message.lookAt);
  else if ('opened' in message) clients.set(message.opened, open(message.opened, message.source, message.secrets));
  else if ('secret' in message) clients.get(message.client)?.receive(message.node, message.secret);
  else {
    void clients.get(message.closed)?.store.close();
    clients.delete(message.closed);
  }
});

checkSlots();

function open(client: number, source: ClientSource, secrets: (Secret | undefined)[]): Client {
  const { connection, nodes, hasCredentials, maxBlockedMs, ...options } = source;
  // The owner has the same connections, and reports their problems.
  const warnings = { warn: (): void => undefined };
  const awaited: ((secret: Secret) => void)[] = [];
  const receive: Client['receive'] = (node, secret) => {
    secrets[node] = secret;
    awaited[node]?.(secret);
  };
  // The owner may be blocked, so wait only for the first secret. A later secret is used for the next attempt.
  const secretOf = async (node: number): Promise<Secret | undefined> => {
    parentPort?.postMessage({ client, node } satisfies ServerRef);
    if (secrets[node] || !hasCredentials) return secrets[node];
    return new Promise((resolve) => (awaited[node] = resolve));
  };
  const logins = secrets.map((_, node) => new Login(async () => secretOf(node), warnings));
  const store = connection
    ? new RedisLockStore({ ...options, connection, login: logins[0], warnings })
    : new RedlockLockStore({ ...options, nodes: [...(nodes ?? [])], logins, warnings });
  return { store, maxBlockedMs, receive };
}

function checkBy(at: number): void {
  Atomics.store(pulse, PULSE.lookAt, BigInt(Math.floor(at)));
  time.clearTimeout(timer);
  timer = time.setTimeout(checkSlots, Math.max(CHECK_MS.min, at - time.machineNow()));
}

/** Renews the leases that are late, and schedules the next check for when another one would be. */
function checkSlots(): void {
  const at = time.machineNow();
  let next = at + CHECK_MS.max;
  // The owner may fill another slot during this loop. Once this time is stored, it sends a message if that slot is due
  // earlier.
  Atomics.store(pulse, PULSE.lookAt, BigInt(Math.floor(next)));
  const blockedMs = at - Number(Atomics.load(pulse, PULSE.beat));
  const due = new Map<Client, [Slot, RenewCommand][]>();
  for (const slot of slots) {
    const late = slot.get(FIELD.late);
    if (!slot.isHeld || slot.get(FIELD.maxHold) <= at) continue;
    if (late > at) next = Math.min(next, late);
    const lease = late > at ? undefined : slot.claim();
    if (!lease) continue;
    const client = clients.get(lease.client);
    if (!client || blockedMs > client.maxBlockedMs) {
      slot.settle(false);
      continue;
    }
    const batch = due.get(client) ?? [];
    due.set(client, batch);
    batch.push([slot, { ...lease, leaseMs: slot.get(FIELD.leaseMs) }]);
  }
  for (const [{ store }, batch] of due) renew(store, batch);
  checkBy(next);
}

function renew(store: LockStore, batch: readonly [Slot, RenewCommand][]): void {
  const sent = now();
  const sentAt = time.machineNow();
  const replies = store.renew(batch.map(([, command]) => command));
  batch.forEach(([slot, { leaseMs }], index) => {
    const retryMs = Math.min(RETRY.maxMs, leaseMs * RETRY.part);
    const retryIn = (ms: number): void => {
      const late = time.machineNow() + ms;
      slot.set(FIELD.late, late);
      if (late < Number(Atomics.load(pulse, PULSE.lookAt))) checkBy(late);
    };
    const onReply = (reply: RenewReply): void => {
      if (reply.status === 'renewed') {
        const leftMs = reply.remainingMs - driftOf(reply.remainingMs) - elapsedSince(sent);
        slot.set(FIELD.untilWall, time.wallNow() + leftMs);
        slot.set(FIELD.until, time.machineNow() + leftMs);
        retryIn(leaseMs / 3);
        Atomics.add(pulse, PULSE.renewals, 1n);
      }
      const isGone = reply.status === 'gone';
      // A lease that had already expired wasn't taken away. The owner detects the expiry by itself.
      const hasExpired = isGone && Math.max(slot.get(FIELD.ends), slot.get(FIELD.until)) <= sentAt;
      if (hasExpired) retryIn(Infinity);
      slot.settle(isGone && !hasExpired);
    };
    replies[index]?.then(onReply, () => {
      retryIn(retryMs);
      slot.settle(false);
    });
  });
}
