/**
 * @param {import('../src/page/reports.js').SaleReport} sale
 * @returns {string | undefined} which servers don't answer, if any
 */
export function describeOutage({ away }) {
  if (!away) return undefined;
  if (!away.includes('Redis')) return 'The database doesn’t answer';
  return away.includes('The database') ? 'Redis and the database don’t answer' : 'Redis doesn’t answer';
}
