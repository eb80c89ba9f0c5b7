import { execFileSync } from 'node:child_process';

/** How many of these keys exist, asked while this process's event loop is blocked, so that it sends nothing more. */
export function existWhileBlocked(port: number, keys: readonly string[]): number {
  const ask = `const socket = net.connect(${port}, '127.0.0.1');
    socket.write(process.argv[1]);
    socket.once('data', (reply) => socket.end() && process.stdout.write(reply));`;
  const reply = execFileSync(process.execPath, ['-e', ask, `EXISTS ${keys.join(' ')}\r\n`], { encoding: 'utf8' });
  return Number.parseInt(reply.slice(1));
}
