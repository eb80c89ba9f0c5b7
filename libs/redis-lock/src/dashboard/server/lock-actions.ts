import { coreOf } from '../../client/core-of.js';
import { endCooldown } from '../../client/inspecting/end-cooldown.js';
import { endHandOff } from '../../client/inspecting/end-hand-off.js';
import type { LockClient } from '../../client/lock-client.js';
import type { EndRequest, EndResponse, ReleaseRequest, ReleaseResponse } from '../actions.js';
import { HttpError } from './requests.js';

const UNSUPPORTED =
  'The store can\'t end just this cooldown or hand-off. Use "forceRelease", which also removes any holders.';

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
 * Ends the cooldown or the hand-off that the page has shown.
 * @throws HttpError if the store can't do that.
 */
export async function endShown(client: LockClient, request: EndRequest, by: string): Promise<EndResponse> {
  const core = coreOf(client);
  const key = core.checkKey(request.key);
  const outcome = await (request.action === 'endHandOff'
    ? endHandOff(core, key, request.token, by)
    : endCooldown(core, key, Date.now() + request.restMs, by));
  if (outcome === 'unsupported') throw new HttpError(400, UNSUPPORTED);
  return { isEnded: outcome === 'ended' };
}
