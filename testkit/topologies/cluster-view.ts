import type { ServerProcess } from '../servers/server-process.ts';
import { ask } from './ask.ts';

/** A node, as listed by CLUSTER NODES. */
export interface Member {
  id: string;
  port: number;
  /** Such as `myself` and `master`. */
  flags: string[];
  /** The ID of a replica's master, or `-` for a master. */
  masterId: string;
  epoch: number;
  connected: boolean;
  slots: [first: number, last: number][];
}

/** @param line of CLUSTER NODES */
function parse(line: string): Member {
  const [id = '', address = '', flags = '', masterId = '', , , epoch, link, ...slots] = line.split(' ');
  return {
    id,
    port: Number(/:(\d+)/.exec(address)?.[1]),
    flags: flags.split(','),
    masterId,
    epoch: Number(epoch),
    connected: link === 'connected',
    slots: slots
      .filter((range) => !range.startsWith('[')) // a migrating slot
      .map((range) => {
        const [first, last = first] = range.split('-').map(Number);
        return [first ?? NaN, last ?? NaN];
      }),
  };
}

/** @returns the cluster as this node sees it */
export async function viewOf(node: ServerProcess): Promise<Member[]> {
  const text = String(await ask(node, 'CLUSTER', 'NODES'));
  return text.trim().split('\n').map(parse);
}

/** @returns the nodes that reply, each with its view of itself */
export async function selfViews<T extends ServerProcess>(nodes: T[]): Promise<{ node: T; self: Member }[]> {
  const views = await Promise.allSettled(
    nodes.map(async (node) => {
      const self = (await viewOf(node)).find(({ flags }) => flags.includes('myself'));
      if (!self) throw new Error(`The node at port ${node.port} does not know itself`);
      return { node, self };
    }),
  );
  return views.flatMap((view) => (view.status === 'fulfilled' ? [view.value] : []));
}

export function owns({ flags, slots }: Member, slot: number) {
  return flags.includes('master') && slots.some(([first, last]) => first <= slot && slot <= last);
}

export async function idOf(node: ServerProcess) {
  return String(await ask(node, 'CLUSTER', 'MYID'));
}
