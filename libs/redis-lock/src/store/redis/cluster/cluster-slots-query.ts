import type { Cluster, Redis } from 'ioredis';
import { time } from '../../../shared/time.js';
import { explainProtocolError } from '../errors/protocol-errors.js';
import { authenticate } from '../login/authenticate.js';
import { hidePassword } from '../login/hide-password.js';
import { ignoreLateErrors } from '../ioredis/late-errors.js';
import type { Login } from '../login/login.js';

/** How often timeouts may cause a new password to be fetched, in ms. Most come from a node that merely hangs. */
const REFETCH_MS = 5_000;

/** A range of slots, and the nodes that serve them. */
type Range = [first: number, last: number, ...nodes: [host: string | null, ...more: unknown[]][]];

type Callback = (error: Error | null, ranges?: Range[]) => void;

/**
 * Patches the CLUSTER SLOTS query of ioredis, to handle three cases that it misses:
 * - A node may not know its own address, because it has met no other node or is behind a load balancer. Its reply then
 *   has no host, which stands for the queried node (see CLUSTER SLOTS in the Redis documentation).
 * - A server that isn't Redis may reply. ioredis then only reports that the connection was closed.
 * - The password may have changed.
 */
export function patchSlotsQuery(cluster: Cluster, login?: Login): void {
  let refetchAt = 0;
  // The query may time out before the node refuses its password. Queries to other nodes don't wait for the new one.
  cluster.on('node error', ({ message }: Error) => {
    if (message !== 'timeout' || time.now() < refetchAt) return;
    refetchAt = time.now() + REFETCH_MS;
    login?.fresh().catch(() => undefined);
  });
  cluster.on('+node', (node: Redis) => {
    if (login) authenticate(node, async () => login.recent());
    const duplicate = node.duplicate.bind(node);
    // ioredis opens a separate connection for this request.
    node.duplicate = (override) => {
      const connection = duplicate(override);
      if (login) authenticate(connection, async () => login.recent());
      ignoreLateErrors(connection);
      let protocolError: Error | undefined;
      connection.on('error', (error) => {
        hidePassword(error);
        if (error.name === 'ReplyError') login?.invalidate();
        if (explainProtocolError(error) !== error) protocolError = error;
      });
      const original = connection.cluster.bind(connection) as (
        subcommand: 'SLOTS',
        callback: Callback,
      ) => Promise<unknown>;
      const querySlots = (subcommand: 'SLOTS', callback: Callback): void => {
        const complete: Callback = (error, ranges) =>
          callback(
            error && (protocolError ?? error),
            ranges?.map((range) => withHosts(range, node.options.host)),
          );
        original(subcommand, complete).catch(() => undefined);
      };
      connection.cluster = querySlots as Redis['cluster'];
      return connection;
    };
  });
}

function withHosts([first, last, ...nodes]: Range, queriedHost = 'localhost'): Range {
  return [first, last, ...nodes.map(([host, ...more]): Range[2] => [host || queriedHost, ...more])];
}
