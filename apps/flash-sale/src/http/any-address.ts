import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';

/** The host that Node picks for all addresses: `::`, or `0.0.0.0` without IPv6. Fastify's default is only localhost. */
export async function anyAddress(port: number): Promise<string> {
  await using probe = createServer((socket) => socket.destroy()).listen(port);
  await once(probe, 'listening');
  return (probe.address() as AddressInfo).address;
}
