import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { onFreeKeys } from './own-keys.mjs';
import { locks } from './takes.mjs';

const DELAY_MS = 1;

/** @type {import('./index.mjs').Work} */
export const distant = {
  name: 'distant',
  title: `One caller, a new key each time, ${DELAY_MS} ms added to each round trip`,
  takes: (competitor) => locks(competitor) || competitor.group === 'distant',
  staysWarm: true,
  run: (context) =>
    context.withWorkers(1, async (workers) => {
      const [port] = await workers.all('port');
      const open = () => context.open({}, `redis://127.0.0.1:${Number(port)}`);
      return onFreeKeys({ ...context, open }, 1, (_, turn) => `key:${turn}`);
    }),
  async worker({ url }, { send }) {
    const { hostname: host, port } = new URL(url);
    const proxy = createServer({ noDelay: true }, (client) => {
      const redis = connect({ host, port: Number(port), noDelay: true });
      client.on('data', delayedWriter(redis)).on('error', () => redis.destroy());
      redis.on('error', () => client.destroy()).pipe(client);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    send('port', /** @type {import('node:net').AddressInfo} */ (proxy.address()).port);
  },
};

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
