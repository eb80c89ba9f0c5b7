import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/** What the link adds to each round trip, in ms. */
export const DELAY_MS = 1;

/**
 * Starts a proxy that delays every command. It ends with its process.
 *
 * @param {string} url of Redis
 * @returns {Promise<string>} the URL of the proxy
 */
export async function startSlowLink(url) {
  const { hostname: host, port } = new URL(url);
  const proxy = createServer({ noDelay: true }, (client) => {
    const redis = connect({ host, port: Number(port), noDelay: true });
    client.on('data', delayedWriter(redis)).on('error', () => redis.destroy());
    redis.on('error', () => client.destroy()).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return `redis://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (proxy.address()).port}`;
}

/**
 * Polls the clock, because a timer can be off by as much as the delay.
 *
 * @param {import('node:net').Socket} socket
 * @returns {(chunk: Buffer) => void}
 */
function delayedWriter(socket) {
  /** @type {{ chunk: Buffer, at: number }[]} */
  const due = [];
  const poll = () => {
    while (due.length > 0 && due[0].at <= performance.now()) socket.write(due.shift().chunk);
    if (due.length > 0) setImmediate(poll);
  };
  return (chunk) => {
    if (due.push({ chunk, at: performance.now() + DELAY_MS }) === 1) poll();
  };
}
