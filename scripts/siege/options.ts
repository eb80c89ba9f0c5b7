import { oneOf, readCampaign, UsageError } from '../../testkit/campaign/options.ts';

/** How often Redis writes to the disk: after each command, or once a second. */
const FSYNCS = ['always', 'everysec'] as const;

/** The parts of the app that `--break` can disable, to check that the siege detects the damage. */
const PARTS = ['reconciler', 'index', 'gate', 'shutdown'] as const;

export type Fsync = (typeof FSYNCS)[number];

export const USAGE = `npm run siege -- [--minutes 1] [--seed 1234] [--restarts 24] [--fsync ${FSYNCS.join('|')}] [--break ${PARTS.join('|')}] [--json]`;

/**
 * Parses the command line.
 *
 * @throws UsageError
 */
export function readOptions(args: string[]) {
  const options = readCampaign(args, { fsync: { default: 'always' }, break: {}, restarts: {} });
  const part = options.break === undefined ? undefined : oneOf('break', options.break, PARTS);
  if (options.restarts !== undefined && !/^[1-9]\d{0,3}$/.test(options.restarts)) {
    throw new UsageError(`--restarts is "${options.restarts}", but must be a whole number from 1 to 9999`);
  }
  const restarts = options.restarts === undefined ? undefined : Number(options.restarts);
  if (part === 'shutdown' && !restarts) {
    throw new UsageError('--break shutdown only shows during rolling restarts. Add --restarts 4');
  }
  return { ...options, fsync: oneOf('fsync', options.fsync, FSYNCS), break: part, restarts };
}
