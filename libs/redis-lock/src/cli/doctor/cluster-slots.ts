import type { Server } from './server.js';

/** A range of slots, and the master that serves it. */
export interface SlotRange {
  readonly first: number;
  readonly last: number;
  readonly host: string;
  readonly port: number;
}

/** Returns the slot map as one node sees it. If a master announces no host, the host of that node is used. */
export async function readSlots(node: Server): Promise<readonly SlotRange[]> {
  const reply = (await node.call('CLUSTER', 'SLOTS')) as [number, number, [string | null, number]][];
  return reply.map(([first, last, [host, port]]) => ({
    first,
    last,
    host: host || (node.options.host ?? 'localhost'),
    port,
  }));
}
