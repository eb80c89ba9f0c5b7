import { countLeft, describeFault } from './books.js';
import { text } from './elements.js';
import { addLine } from './log.js';
import { describeOutage } from './outage.js';
import { describeSchedule } from './schedule.js';

/** @typedef {import('../src/page/reports.js').SaleReport} SaleReport */

/** The last message on each topic. @type {Map<string, string | undefined>} */
const known = new Map();
/** Whether the page has been watching. If not, it can't tell when the state in the next report came about. */
let isWatching = false;
let lastNewsId = 0;
/** The story mentions a reopened gate only if it was closed for more than this many reports (1.5 s). */
const BRIEFLY = 3;
/** The number of consecutive reports with a closed gate. */
let closedReports = 0;
/** The last voucher that had orders in the queue. @type {number | undefined} */
let queuedVoucherId;

/**
 * Adds what has changed since the previous report.
 *
 * @param {import('./figures.js').Figures} figures
 * @param {SaleReport} sale
 */
export function tellStory({ nodes }, sale) {
  tellNews(sale.news);
  update('connection', known.get('connection') && `${sale.node} is back, and this page is live again`);
  const servers = describeOutage(sale) ?? (known.get('servers') && 'Redis and the database answer');
  update('servers', servers, { agoMs: sale.awayForMs });
  for (const [name, node] of nodes) {
    update(`node ${name}`, node.isGone ? `${name} is gone` : node.wasGone ? `${name} is back` : undefined);
  }
  tellSale(sale);
  isWatching = true;
}

/** Adds those of the demo's news that the page hasn't had yet. @param {SaleReport['news']} news */
export function tellNews(news = []) {
  for (const { id, at, message } of news) {
    if (id <= lastNewsId) continue;
    lastNewsId = id;
    addLine(message, { at });
  }
}

/** @param {SaleReport} sale */
function tellSale(sale) {
  const { books, away } = sale;
  if (!books) return;
  const { voucherId, total, gate, reserved } = books;
  const schedule = describeSchedule(sale);
  const left = countLeft(books);
  const figures = `: ${text(left)} of ${text(total)} left`;
  if (schedule) update('sale', schedule);
  else if (left > 0) update('sale', `Voucher ${voucherId} is on sale`, { figures });
  else update('sale', `Voucher ${voucherId} is sold out`);
  const topic = `books ${voucherId}`;
  update(topic, describeFault(books) ? 'The books are broken' : known.get(topic) && 'The books balance again');
  // Every voucher has a gate, but only the queued route uses it.
  if (reserved) queuedVoucherId = voucherId;
  if (voucherId !== queuedVoucherId) return;
  // A gate closes briefly after a purchase through another route, which isn't worth a line.
  closedReports = gate === 'open' ? 0 : closedReports + 1;
  if (away || closedReports > BRIEFLY) update('gate', undefined);
  else if (gate === 'open' && left > 0 && !schedule) update('gate', `The gate lets buyers of voucher ${voucherId} in`);
}

export function tellLostConnection() {
  update('connection', 'This page has lost its node');
  isWatching = false;
}

/**
 * Adds the message unless it repeats the topic's last one.
 *
 * @param {string} topic
 * @param {string | undefined} message
 * @param {object} [options]
 * @param {string} [options.figures] appended to the message; a change in them alone isn't worth a line
 * @param {number | undefined} [options.agoMs] how long ago it happened
 */
function update(topic, message, { figures = '', agoMs = 0 } = {}) {
  if (message && message !== known.get(topic))
    addLine(message + figures, { at: Date.now() - agoMs, isLate: !isWatching });
  known.set(topic, message);
}
