import { isRefusal, toUnavailable } from '../../../store/redis/errors/redis-errors.js';
import { withTimeout } from '../../../shared/timeout.js';
import { explained, fail, pass, warn, type Check, type Outcome } from '../check.js';
import { NEEDED, type Needed } from '../probes/commands.js';
import { Scratch } from '../probes/scratch.js';
import { tryNodeScripts, tryScripts, tryShareScripts, type Try } from '../probes/script-trials.js';
import type { Server } from '../server.js';

interface Refusal extends Needed {
  readonly message: string;
}

/** Sends each command on scratch keys. What fails for another reason, such as a full memory, is up to the scripts. */
async function refusals(server: Server, prefix: string): Promise<readonly Refusal[]> {
  const scratch = new Scratch(prefix, server);
  // Redis runs them in this order.
  const answers = NEEDED.map(async (command) => {
    const [name = '', ...sub] = command.name.toUpperCase().split('|');
    const error = await server.call(name, ...sub, ...command.args(scratch)).catch((reason: unknown) => reason);
    return isRefusal(error) ? [{ ...command, message: error.message }] : [];
  });
  const refused = (await Promise.all(answers)).flat();
  await scratch.remove(server);
  return refused;
}

const isForbidden = ({ message }: Refusal): boolean => /^NOPERM|permission/i.test(message);

/** Whether it's the key that is forbidden, and not the command. */
const isAboutKeys = ({ message }: Refusal): boolean => /\bkeys?\b/i.test(message);

function outcome(refused: readonly Refusal[], found: string, remedy: string): Outcome {
  const prices = refused.flatMap(({ without }) => without ?? []);
  const all = `${found} ${refused.map(({ name }) => name).join(', ')}`;
  return prices.length < refused.length ? fail(all, remedy) : warn(`${all}. As a result, ${prices.join('; ')}`, remedy);
}

const permissions: Check = {
  name: 'permissions',
  needsMaster: true,
  each: async (server, { prefix }) => {
    const refused = (await refusals(server, prefix)).filter(isForbidden);
    if (refused.length === 0) return pass(`User ${server.user} may run all ${NEEDED.length} commands`);
    if (refused.some(isAboutKeys)) {
      return fail(`User ${server.user} may not use the keys ${prefix}:*`, `ACL SETUSER ${server.user} ~${prefix}:*`);
    }
    const rights = refused.map(({ name }) => `+${name}`).join(' ');
    return outcome(refused, `User ${server.user} may not run`, `ACL SETUSER ${server.user} ${rights}`);
  },
};

const renamed: Check = {
  name: 'renamed commands',
  needsMaster: true,
  each: async (server, { prefix }) => {
    const missing = (await refusals(server, prefix)).filter((refusal) => !isForbidden(refusal));
    if (missing.length === 0) return pass('None that the library needs');
    return outcome(missing, 'Unknown to this server:', 'Remove their rename-command, or use a service that has them.');
  },
};

const scripts: Check = {
  name: 'scripts',
  needsMaster: true,
  each: async (server, { prefix, topology }) => {
    const scratch = new Scratch(prefix, server);
    const failed = new Map<string, Error>();
    const tried = new Set<string>();
    const attempt: Try = async (name, script, ...args) => {
      tried.add(name);
      return server
        .run(script, scratch.keysOf(script.keys.length > 0 ? script.keys : ['lock']), args)
        .catch((error: Error) => {
          failed.set(name, error);
          return undefined;
        });
    };
    await scratch.prepare(server);
    if (topology === 'redlock') await tryNodeScripts(attempt, scratch.member);
    else {
      await tryScripts(attempt, scratch.member);
      await scratch.remove(server);
      await scratch.prepare(server);
      await tryShareScripts(attempt, scratch.member);
    }
    await scratch.remove(server);
    const [[name, error] = []] = failed;
    if (!error) return pass(`All ${tried.size} run`);
    const reason = explained(toUnavailable('', error), error, "Check the server's log, memory and disk.");
    return { ...reason, found: `${failed.size} of ${tried.size} fail, such as ${name}: ${reason.found}` };
  },
};

const messages: Check = {
  name: 'messages',
  each: async (server, { prefix }) => {
    const { inbox } = new Scratch(prefix, server);
    let heard!: () => void;
    const message = new Promise<void>((resolve) => (heard = resolve));
    const remedy = `Grant subscribe, publish and the channels &${prefix}:* to user ${server.user}.`;
    try {
      const close = await server.subscribe(inbox, heard);
      try {
        await server.call('PUBLISH', inbox, 'hello');
        await withTimeout(message, server.timeoutMs, () => new Error('the message did not arrive'));
        return pass(server.capabilities.relays ? "Delivered: scripts can't publish, so clients do" : 'Delivered');
      } finally {
        await close();
      }
    } catch (error) {
      const why = (error as Error).message;
      return warn(`Waiters cannot be notified, so they poll: ${why}`, remedy);
    }
  },
};

/** What this very user may do, tried out on keys that are deleted afterwards. */
export const PERMISSION_CHECKS: readonly Check[] = [permissions, renamed, scripts, messages];
