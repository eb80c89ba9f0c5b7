import { setTimeout as sleep } from 'node:timers/promises';
import type { LockClient } from '../../client/lock-client.js';
import type { CooldownRequest, CooldownResponse, ReleaseRequest, ReleaseResponse } from '../actions.js';

/** How much the page's end of a cooldown may be off, and how long a command usually takes at most, in ms. */
const MARGIN_MS = 1_000;

/** Removes the holder or waiter that the page has shown. */
export async function release(
  client: LockClient,
  { key, member, isWaiter }: ReleaseRequest,
  by: string,
): Promise<ReleaseResponse> {
  // A waiter keeps its member when it gets the lock, which it may have done while the dialog was open.
  if (isWaiter && (await client.inspect(key)).holders.some((holder) => holder.member === member))
    return { released: [], removed: [] };
  const { released, removed } = await client.forceRelease(key, { by, ...(member && { member }) });
  return { released: released.map(({ member: holder, told }) => ({ member: holder, told })), removed };
}

/** Ends the cooldown that the page has shown. */
export async function endCooldown(
  client: LockClient,
  { key, restMs: seenMs }: CooldownRequest,
  by: string,
): Promise<CooldownResponse> {
  const askedAt = performance.now();
  const { holders, restMs } = await client.inspect(key);
  if (holders.length > 0 || restMs === undefined || restMs > seenMs + MARGIN_MS) return { isEnded: false };
  // A cooldown that is nearly over could end before the command arrives, which would then hit the next holder.
  const leftMs = restMs - (performance.now() - askedAt);
  if (leftMs > MARGIN_MS) await client.forceRelease(key, { by });
  else await sleep(Math.max(0, leftMs));
  return { isEnded: true };
}
