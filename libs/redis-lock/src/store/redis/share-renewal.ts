import type { RenewReply } from '../lock-store.js';
import { parseRedirection } from './cluster/redirection.js';
import type { RedisConnection } from './connection/redis-connection.js';
import { toScriptKeys } from './physical-key.js';
import { shareRenewScript } from './scripts/shares/renew.js';

/**
 * Renews a share on one server. While a Cluster's slot moves, the lock and its members may be on different servers, or
 * the members may be missing, and both servers then refuse a script that names the two. So the lock is renewed alone.
 */
export function sendShareRenewal(
  to: RedisConnection,
  key: string,
  lock: string,
  args: NonNullable<typeof shareRenewScript.args>,
  asking: boolean,
): Promise<RenewReply> {
  const send = (keys: readonly string[]): Promise<RenewReply> =>
    to.run(shareRenewScript, key, keys, args, undefined, asking);
  const reply = send(toScriptKeys(shareRenewScript.keys, lock));
  if (!to.isInCluster) return reply;
  return reply.catch((error: unknown) => {
    if (!parseRedirection(error)) throw error;
    // A WAIT that was sent with the first attempt doesn't cover this write.
    to.onResend();
    return send([lock]);
  });
}
