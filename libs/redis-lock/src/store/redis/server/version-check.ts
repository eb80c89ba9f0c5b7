import type { ProbeTarget } from '../capabilities/capabilities.js';
import { tagOf } from '../cluster/hash-slots.js';
import { scratchKey } from '../physical-key.js';
import { findOutdatedVersion } from './server-info.js';

/** Tries the newest feature that the scripts need. It writes nothing, and returns its error or ''. */
const TRIAL = `
local reply = redis.pcall('SET', KEYS[1], '', 'XX', 'KEEPTTL', 'GET')
return type(reply) == 'table' and reply.err or ''
`;

/**
 * Returns why a server is too old for the scripts, or undefined if it isn't. An old version in INFO only triggers a
 * trial: Kvrocks, for one, reports Redis 4.0.0 and runs all scripts.
 * @throws the error that prevented a reply, such as a timeout, which says nothing about the server's age
 */
export async function checkServerVersion(
  info: string,
  { prefix, slot, call }: ProbeTarget,
): Promise<string | undefined> {
  const version = findOutdatedVersion(info);
  if (version === undefined) return undefined;
  const error = await call('eval', TRIAL, 1, scratchKey(prefix, tagOf(slot ?? 0))).catch((failure: Error) => {
    if (failure.name !== 'ReplyError') throw failure;
    return failure.message;
  });
  // A replica refuses the command before it reads the arguments.
  const mayRunScripts = error === '' || /READONLY/.test(String(error));
  return mayRunScripts ? undefined : `Redis ${version} is too old: 6.2 or later is needed`;
}
