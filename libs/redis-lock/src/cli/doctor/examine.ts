import { isRefusal, notConnectedError } from '../../store/redis/errors/redis-errors.js';
import { explained, fail, pass, skip, type Check, type Outcome, type Setup } from './check.js';
import { CHECKS } from './checks/index.js';
import { Untold, type Server } from './server.js';

/** A line of the report. */
export interface Finding extends Outcome {
  readonly check: string;
  /** The servers that it is about; empty if it's about all of them together. */
  readonly servers: readonly string[];
}

/** The name of the first line of every report: whether the servers can be reached. */
export const CONNECTION = 'connection';

/** Runs all checks that apply, one after another, so that none disturbs the measurements of another. */
export async function* examine(setup: Setup): AsyncGenerator<Finding> {
  const reached = setup.servers.filter(({ failure }) => !failure);
  yield* merged(CONNECTION, setup.servers, setup.servers.map(connection));
  for (const check of CHECKS.filter(({ only }) => only?.includes(setup.topology) ?? true)) {
    if (check.once) yield { check: check.name, servers: [], ...(await outcomeOf(async () => check.once?.(setup))) };
    else if (check.each) yield* merged(check.name, reached, await askEach(check, reached, setup));
  }
}

async function askEach(check: Check, servers: readonly Server[], setup: Setup): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const server of servers) {
    const isMoot = check.needsMaster && (await server.isReplica());
    outcomes.push(
      isMoot ? skip('Cannot be checked on a replica') : await outcomeOf(async () => check.each?.(server, setup)),
    );
  }
  return outcomes;
}

/** Servers with the same outcome share a line. */
function* merged(check: string, servers: readonly Server[], outcomes: readonly Outcome[]): Generator<Finding> {
  const lines = new Map<string, Finding & { readonly servers: string[] }>();
  for (const [index, { name }] of servers.entries()) {
    const outcome = outcomes[index] ?? skip('Not checked');
    const same = JSON.stringify(outcome);
    const line = lines.get(same) ?? { check, servers: [], ...outcome };
    line.servers.push(name);
    lines.set(same, line);
  }
  yield* lines.values();
}

function connection({ failure }: Server): Outcome {
  if (!failure) return pass('Reached');
  return explained(
    notConnectedError('', failure),
    failure,
    'Check the address, the network and that Redis is running.',
  );
}

/** What Redis keeps to itself can't be checked. Any other error is what is wrong. */
async function outcomeOf(run: () => Promise<Outcome | undefined>): Promise<Outcome> {
  try {
    return (await run()) ?? skip('Not checked');
  } catch (error) {
    const message = (error as Error).message.trim();
    if (isRefusal(error) || error instanceof Untold) return skip(`Not reported by Redis: ${message}`);
    // The role has failed already.
    if (/cluster support disabled/.test(message)) return skip('This Redis is not a Cluster');
    return fail(`No valid reply from Redis: ${message}`, "Check the server's log and load.");
  }
}
