import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout } from 'node:timers';

/** How long a port stays reserved, unless its process ends first. */
const RESERVED_MS = 10 * 60_000;

/**
 * Returns a free port on 127.0.0.1. No other call returns it for a while, in any process, so a server can go down and
 * come back on it. An unrelated program may still take it.
 *
 * The port is below the ephemeral range (from 32768 on Linux, 49152 on macOS). In that range, a client that keeps
 * reconnecting to a dead server eventually connects to itself, which stops the server from restarting. The port is
 * random, because processes that scan for the first free port would all find the same one.
 *
 * @param busOffset also requires `port + busOffset` to be free
 */
export async function freePort(busOffset = 0) {
  for (;;) {
    const port = randomInt(20_000, 32_000 - busOffset);
    if ((await claim(port)) && (busOffset === 0 || (await claim(port + busOffset)))) return port;
  }
}

/** Reserves a TCP port by binding the UDP port of the same number, which only one socket can have. */
async function claim(port: number) {
  const reservation = createSocket('udp4').bind(port, '127.0.0.1').unref();
  try {
    await once(reservation, 'listening');
  } catch {
    reservation.close();
    return false;
  }
  // A closure would keep all modules of a finished spec in memory.
  setTimeout(reservation.close.bind(reservation), RESERVED_MS).unref();
  return isFree(port);
}

async function isFree(port: number) {
  const probe = createServer().listen(port, '127.0.0.1');
  try {
    await once(probe, 'listening');
    return true;
  } catch {
    return false;
  } finally {
    probe.close();
  }
}
