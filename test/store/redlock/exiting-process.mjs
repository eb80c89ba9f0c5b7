// A process that acquires and releases locks on several servers, one of which may be dead or hang, and then exits by
// itself. It doesn't call process.exit, so a leaked timer or socket would keep it alive.
import { createLockClient } from 'nestjs-redis-lock';
import { say } from '../../support/processes/say.mjs';

const { nodes, prefix } = JSON.parse(process.argv[2] ?? '{}');

const locks = createLockClient({ nodes, prefix, shutdown: { drain: 0 }, logger: { warn() {} } });
/** @type {Record<string, number>} */
const outcomes = {};
for (let n = 0; n < 20; n++) {
  const outcome = await locks.run(`order ${n}`, async () => 'done', { wait: '10s' });
  outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
}
await locks.acquire('left to the shutdown', { wait: '10s' });
await locks.close();
say('closed', { outcomes });
