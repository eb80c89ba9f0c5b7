import { coreOf } from '../../client/core-of.js';
import { endCooldown } from '../../client/inspecting/end-cooldown.js';
import type { LockClient } from '../../client/lock-client.js';
import type { CooldownRequest, CooldownResponse, ReleaseRequest, ReleaseResponse } from '../actions.js';
import { HttpError } from './requests.js';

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
 * Ends the cooldown that the page has shown.
 * @throws HttpError if the store can't do that.
 */
export async function endShownCooldown(
  client: LockClient,
  { key, restMs }: CooldownRequest,
  by: string,
): Promise<CooldownResponse> {
  const core = coreOf(client);
  const outcome = await endCooldown(core, core.checkKey(key), Date.now() + restMs, by);
  if (outcome === 'unsupported') throw new HttpError(400, CANT_SHORTEN);
  return { isEnded: outcome === 'ended' };
}
