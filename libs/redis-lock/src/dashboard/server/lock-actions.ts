import { coreOf } from '../../client/core-of.js';
import { reportForcedRelease } from '../../client/inspecting/forced-release.js';
import type { LockDetails } from '../../client/inspecting/lock-details.js';
import type { LockClient } from '../../client/lock-client.js';
import { COOLDOWN_HOLDER } from '../../shared/holder-messages.js';
import type { CooldownRequest, CooldownResponse, ReleaseRequest, ReleaseResponse } from '../actions.js';
import { HttpError } from './requests.js';

/** How much the page's end of a cooldown may be off, in ms. */
const MARGIN_MS = 1_000;

const CANT_SHORTEN = 'The store can\'t end just this cooldown. Use "forceRelease", which also removes any holders.';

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

/**
 * Ends the cooldown that the page has shown. A forced release would also hit a holder that has just followed the
 * cooldown, so this shortens the cooldown to nothing instead.
 * @throws HttpError if the store can't do that.
 */
export async function endCooldown(
  client: LockClient,
  { key, restMs: seenMs }: CooldownRequest,
  by: string,
): Promise<CooldownResponse> {
  const isSeen = ({ restMs }: LockDetails): boolean => restMs !== undefined && restMs <= seenMs + MARGIN_MS;
  const lock = await client.inspect(key);
  if (!isSeen(lock)) return { isEnded: false };
  if (lock.kind !== 'lock') throw new HttpError(400, CANT_SHORTEN);
  const core = coreOf(client);
  const command = { key: lock.key, member: COOLDOWN_HOLDER, token: 0, minHoldMs: 0 };
  const { status } = await core.callStore(lock.key, async (store) => store.release(command), { once: true });
  if (status === 'lost') {
    if (isSeen(await client.inspect(key))) throw new HttpError(400, CANT_SHORTEN);
    return { isEnded: false };
  }
  reportForcedRelease(core, core.checkKey(key), by, { released: [], removed: [], limit: undefined, reopened: true });
  // This removes nobody, but passes the free lock to the first waiter. If it fails, that waiter's next poll does.
  await client.forceRelease(key, { by, member: COOLDOWN_HOLDER }).catch(() => undefined);
  return { isEnded: true };
}
