/** Set by `.ci/run --full`, which adds the slow tests that seldom find what the others miss. */
export const IS_FULL_RUN = process.env.TEST_FULL === '1';
