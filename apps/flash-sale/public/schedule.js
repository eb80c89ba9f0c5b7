/** Shows a time in the viewer's zone, and names the zone. */
const times = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'long' });

/**
 * @param {import('../src/page/reports.js').SaleReport} sale
 * @returns {string | undefined} when the sale begins or ended, unless it is running
 */
export function describeSchedule({ books, beginsAt, endedAt }) {
  const sale = `The sale of voucher ${books?.voucherId}`;
  if (beginsAt !== undefined) return `${sale} begins on ${times.format(beginsAt)}`;
  return endedAt === undefined ? undefined : `${sale} ended on ${times.format(endedAt)}`;
}
