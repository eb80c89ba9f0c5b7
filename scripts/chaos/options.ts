import { oneOf, readCampaign } from '../../testkit/campaign/options.ts';

export const TOPOLOGIES = ['single', 'sentinel', 'cluster', 'redlock'] as const;

export type Topology = (typeof TOPOLOGIES)[number];

export const USAGE = `npm run chaos -- --topology ${TOPOLOGIES.join('|')} [--minutes 1] [--seed 1234] [--json]`;

/**
 * Parses the command line.
 *
 * @throws UsageError
 */
export function readOptions(args: string[]) {
  const options = readCampaign(args, { topology: {} });
  return { ...options, topology: oneOf('topology', options.topology, TOPOLOGIES) };
}
