import { isRefusal, notConnectedError } from '../../store/redis/errors/redis-errors.js';
import { failWithExplanation, fail, pass, skip, type Check, type Outcome, type Setup } from './check.js';
import { CHECKS } from './checks/index.js';
import { NotReportedError, type Server } from './server.js';
import { detailsOf } from '../../shared/lock.errors.js';

/** A line of the report. */
export interface Finding extends Outcome {
  readonly check: string;
  /** The servers that it applies to; empty if it applies to the whole setup. */
  readonly servers: readonly string[];
}

/** The name of the first line of every report: whether the servers can be reached. */
export const CONNECTION = 'connection';

/** Runs all applicable checks one after another, so that none disturbs another's measurements. */
export async function* runChecks(setup: Setup): AsyncGenerator<Finding> {
  const reached = setup.servers.filter(({ failure }) => !failure);
  yield* groupByOutcome(CONNECTION, setup.servers, setup.servers.map(connectionOutcome));
  for (const check of CHECKS.filter(({ only }) => only?.includes(setup.topology) ?? true)) {
    if (check.once) yield { check: check.name, servers: [], ...(await runSafely(async () => check.once?.(setup))) };
    else if (check.perServer) yield* groupByOutcome(check.name, reached, await checkEachServer(check, reached, setup));
  }
}

async function checkEachServer(check: Check, servers: readonly Server[], setup: Setup): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const server of servers) {
    const isSkipped = check.needsMaster && (await server.isReplica());
    outcomes.push(
      isSkipped
        ? skip('Cannot be checked on a replica')
        : await runSafely(async () => check.perServer?.(server, setup)),
    );
  }
  return outcomes;
}

/** Servers with the same outcome share a line. */
function* groupByOutcome(check: string, servers: readonly Server[], outcomes: readonly Outcome[]): Generator<Finding> {
  const lines = new Map<string, Finding & { readonly servers: string[] }>();
  for (const [index, { name }] of servers.entries()) {
    const outcome = outcomes[index] ?? skip('Not checked');
    const outcomeKey = JSON.stringify(outcome);
    const line = lines.get(outcomeKey) ?? { check, servers: [], ...outcome };
    line.servers.push(name);
    lines.set(outcomeKey, line);
  }
  yield* lines.values();
}

function connectionOutcome({ failure }: Server): Outcome {
  if (!failure) return pass('Reached');
  return failWithExplanation(
    notConnectedError('', failure),
    failure,
    'Check the address, the network and that Redis is running.',
  );
}

/** Runs a check. It's skipped if Redis withholds the information, and fails on any other error. */
async function runSafely(run: () => Promise<Outcome | undefined>): Promise<Outcome> {
  try {
    return (await run()) ?? skip('Not checked');
  } catch (error) {
    const message = detailsOf(error).trim();
    if (isRefusal(error) || error instanceof NotReportedError) return skip(`Not reported by Redis: ${message}`);
    // The role check has already reported this.
    if (/cluster support disabled/.test(message)) return skip('This Redis is not a Cluster');
    return fail(`No valid reply from Redis: ${message}`, "Check the server's log and load.");
  }
}
