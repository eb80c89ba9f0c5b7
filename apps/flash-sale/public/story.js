import { countLeft, describeFault } from './books.js';
import { find, make, text } from './elements.js';
import { describeOutage } from './outage.js';
import { describeSchedule } from './schedule.js';

/** The maximum number of lines in the story. */
const LONGEST = 8;

/** The last message on each topic. @type {Map<string, string | undefined>} */
const known = new Map();
/** The story mentions a reopened gate only if it was closed for more than this many reports (1.5 s). */
const NEWS = 3;
/** The number of consecutive reports with a closed gate. */
let closedReports = 0;

/**
 * Adds what has changed since the previous report.
 *
 * @param {import('./figures.js').Figures} figures
 * @param {import('../src/page/reports.js').SaleReport} sale
 */
export function tellStory({ nodes }, sale) {
  const { books, away, node: serving, news } = sale;
  update('connection', known.get('connection') && `${serving} is back, and this page is live again`);
  if (news !== undefined) update('demo', news);
  update('servers', describeOutage(sale) ?? (known.get('servers') && 'Redis and the database answer'));
  for (const [name, node] of nodes) {
    update(`node ${name}`, node.isGone ? `${name} is gone` : node.wasGone ? `${name} is back` : undefined);
  }
  if (!books) return;
  const { voucherId, total, gate } = books;
  const schedule = describeSchedule(sale);
  const left = countLeft(books);
  if (schedule) update('sale', schedule);
  else if (left > 0) update('sale', `Voucher ${voucherId} is on sale`, `: ${text(left)} of ${text(total)} left`);
  else update('sale', `Voucher ${voucherId} is sold out`);
  const topic = `books ${voucherId}`;
  update(topic, describeFault(books) ? 'The books are broken' : known.get(topic) && 'The books balance again');
  // A gate closes briefly after a purchase through another route, which isn't worth a line.
  closedReports = gate === 'open' ? 0 : closedReports + 1;
  if (closedReports > 0) {
    if (away || closedReports > NEWS) update('gate', undefined);
  } else if (left > 0 && !schedule) {
    update('gate', `The gate lets buyers of voucher ${voucherId} in`);
  }
}

export function tellLostConnection() {
  update('connection', 'This page has lost its node');
}

/**
 * Adds the message unless it repeats the topic's last one.
 *
 * @param {string} topic
 * @param {string | undefined} message
 * @param {string} [figures] appended to the message; a change in them alone isn't worth a line
 */
function update(topic, message, figures = '') {
  if (message && message !== known.get(topic)) tell(message + figures);
  known.set(topic, message);
}

/** @param {string} news */
export function tell(news) {
  const entry = make('entry');
  find('time', entry).textContent = new Date().toLocaleTimeString('en-GB');
  find('span', entry).textContent = news;
  const story = find('#story');
  story.prepend(entry);
  while (story.children.length > LONGEST) story.lastElementChild?.remove();
}
