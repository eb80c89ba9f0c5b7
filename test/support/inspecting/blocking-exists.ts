import { execFileSync } from 'node:child_process';

/** Counts the keys that exist while blocking this process's event loop, so that the process sends nothing more. */
export function existWhileBlocked(port: number, keys: readonly string[]): number {
  const ask = `const socket = net.connect(${port}, '127.0.0.1');
    socket.write(process.argv[1]);
    socket.once('data', (reply) => socket.end() && process.stdout.write(reply));`;
  const reply = execFileSync(process.execPath, ['-e', ask, `EXISTS ${keys.join(' ')}\r\n`], { encoding: 'utf8' });
  return Number.parseInt(reply.slice(1));
}
