import { oneOf, readCampaign } from '../../testkit/campaign/options.ts';

export const TOPOLOGIES = /** @type {const} */ (['single', 'sentinel', 'cluster', 'redlock']);

/** @typedef {typeof TOPOLOGIES[number]} Topology */

export const USAGE = `npm run chaos -- --topology ${TOPOLOGIES.join('|')} [--minutes 1] [--seed 1234] [--json]`;

/**
 * Parses the command line.
 *
 * @param {string[]} args
 * @throws UsageError
 */
export function readOptions(args) {
  const options = readCampaign(args, { topology: {} });
  return { ...options, topology: oneOf('topology', options.topology, TOPOLOGIES) };
}
