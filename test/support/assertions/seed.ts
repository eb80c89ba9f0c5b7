/** The seed of everything random in the tests. Set PROPERTY_SEED to try another one. */
export const SEED = Number(process.env.PROPERTY_SEED || 1);

if (!Number.isSafeInteger(SEED))
  throw new Error(`PROPERTY_SEED must be an integer, not "${process.env.PROPERTY_SEED}"`);

/** The same seed for the command line of a campaign, which takes no negative ones. */
export const CAMPAIGN_SEED = SEED >>> 0;
