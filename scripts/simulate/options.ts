import { oneOf, readCampaign, UsageError } from '../../testkit/campaign/options.ts';
import { TOPOLOGIES } from '../../testkit/simulation/plan.ts';

export const USAGE = `npm run simulate -- [--topology ${TOPOLOGIES.join('|')}] [--minutes 1] [--seeds 1000] [--seed 1234] [--calls usual|mixed] [--ticks 100000] [--plan '{…}'] [--rule '^overlap'] [--json]
  --seed     the first seed; the others follow it
  --seeds    how many, if not as many as there is time for
  --calls    mixed: callers combine options at random, and the order and duration of waits are checked
  --ticks    plays at least this many ticks of a scheduled task instead of callers, however long that takes;
             on a single server, or with --topology redlock
  --plan     prints the trace of a plan that was printed before; with --seeds, plays it with that many seeds, from its own
  --rule     a search passes over violations that don't match this regular expression
  --library  the folder of another build of the library`;

/**
 * Parses the command line.
 *
 * @throws UsageError
 */
export function readOptions(args: string[]) {
  const { plan, topology, seeds, ticks, calls, rule, ...options } = readCampaign(args, {
    topology: {},
    plan: {},
    seeds: {},
    ticks: {},
    calls: {},
    rule: {},
    library: {},
  });
  if (ticks !== undefined && topology === 'memory') {
    throw new UsageError('--ticks needs Redis: use --topology single or redlock');
  }
  if (calls === 'mixed' && (ticks !== undefined || topology === 'redlock')) {
    throw new UsageError('--calls mixed needs a queue and callers: leave out --topology redlock and --ticks');
  }
  return {
    ...options,
    ...(calls === undefined ? {} : { calls: oneOf('calls', calls, ['usual', 'mixed'] as const) }),
    ...(topology === undefined ? {} : { topology: oneOf('topology', topology, TOPOLOGIES) }),
    ...(plan === undefined ? {} : { plan: checkedPlan(plan) }),
    ...(rule === undefined ? {} : { rule: checkedRule(rule) }),
    ...(seeds === undefined ? {} : { seeds: checkedCount('seeds', seeds) }),
    ...(ticks === undefined ? {} : { ticks: checkedCount('ticks', ticks) }),
  };
}

function checkedPlan(text: string) {
  try {
    if (Array.isArray(JSON.parse(text).faults)) return text;
  } catch {
    // Invalid JSON gets the UsageError below.
  }
  throw new UsageError('--plan must be a plan that the simulation has printed');
}

function checkedRule(text: string) {
  try {
    return new RegExp(text).source;
  } catch {
    throw new UsageError(`--rule is "${text}", but must be a regular expression`);
  }
}

function checkedCount(name: string, text: string) {
  const count = Number(text);
  if (Number.isSafeInteger(count) && count > 0) return count;
  throw new UsageError(`--${name} is "${text}", but must be a whole number from 1`);
}
