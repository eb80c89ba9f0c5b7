// A process that joins the lock whose text comes in as a line, and leaves it with the next line. It reports each step.
import { createLockClient } from 'nestjs-redis-lock';
import { createInterface } from 'node:readline';
import { say } from '../support/processes/say.mjs';

const { url, prefix, ttl = '30s' } = JSON.parse(process.argv[2] ?? '{}');

const locks = createLockClient({ connection: url, prefix });
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
say('ready');
const lock = await locks.join((await lines.next()).value ?? '', { ttl });
say('joined', { key: lock.key, fencingToken: lock.fencingToken });
await lines.next();
say('left', { outcome: await lock.release() });
await locks.close();
process.stdin.destroy();
