import type { Server } from './server.js';

/** Slots that follow each other, and the master that has them. */
export interface SlotRange {
  readonly first: number;
  readonly last: number;
  readonly host: string;
  readonly port: number;
}

/** Returns which master has which slots, as one node sees it. A node that doesn't know its address has the one we used. */
export async function readSlots(node: Server): Promise<readonly SlotRange[]> {
  const reply = (await node.call('CLUSTER', 'SLOTS')) as [number, number, [string | null, number]][];
  return reply.map(([first, last, [host, port]]) => ({
    first,
    last,
    host: host || (node.options.host ?? 'localhost'),
    port,
  }));
}
