import { area, line } from './curves.js';
import { find, text } from './elements.js';
import { countQueued } from './figures.js';

/** @typedef {NonNullable<import('../src/page/reports.js').SaleReport['books']>} Books */

/** The height of the line for the initial stock. The room above it shows overselling. */
const TOP = 0.88;

/** @param {number} count */
const ordersText = (count) => (count === 1 ? '1 order' : `${text(count)} orders`);

/** @param {Books} books @returns {string | undefined} the inconsistency, if there is one */
function describeFault({ total, stock, orders }) {
  if (stock + orders !== total) {
    return `The books are broken: ${ordersText(orders)} and ${text(stock)} in stock, but the initial stock was ${text(total)}`;
  }
  return stock < 0 ? `Oversold: ${ordersText(orders)}, but the initial stock was ${text(total)}` : undefined;
}

/** @param {import('../src/page/reports.js').SaleReport} sale */
export function showBooks({ books, away }) {
  const fault = books && describeFault(books);
  find('#headline').textContent = books ? headline(books) : 'Flash sale';
  const withoutBooks = away?.includes('The database')
    ? 'What is on sale is unknown until the database answers.'
    : 'There is nothing on sale.';
  find('#verdict').textContent = fault ? `⚠ ${fault}` : books ? balance(books) : withoutBooks;
  find('#verdict').classList.toggle('trouble', fault !== undefined);
}

/** @param {Books} books */
function headline(books) {
  const { voucherId, stock, orders } = books;
  const queued = countQueued(books);
  if (queued === undefined) return `Voucher ${voucherId}: at least ${text(orders)} sold`;
  return `Voucher ${voucherId}: ${text(orders + queued)} sold · ${stock > queued ? text(stock - queued) : 'none'} left`;
}

/** @param {Books} books */
function balance(books) {
  const { total, stock, orders } = books;
  const queued = countQueued(books);
  const more = queued === 1 ? '. 1 more order is on its way' : `. ${text(queued ?? 0)} more orders are on their way`;
  return `✓ The books balance: ${ordersText(orders)} + ${text(stock)} in stock = ${text(total)}, the initial stock${queued ? more : ''}`;
}

/** @param {import('./figures.js').Figures['points']} points */
export function drawBooks(points) {
  /** @param {string} name @param {(books: Books) => number | undefined} count @param {typeof area} shape */
  const draw = (name, count, shape) => {
    const shares = points.map(({ books }) => {
      const value = books && count(books);
      return value === undefined ? undefined : Math.min(1, (TOP * value) / (books?.total || 1));
    });
    find(`#books path.${name}`).setAttribute('d', shape(shares));
  };
  draw('stock', ({ stock, orders }) => stock + orders, area);
  draw('reserved', ({ orders, reserved = 0 }) => orders + reserved, area);
  draw('orders', ({ orders }) => orders, area);
  draw('sum', (books) => (describeFault(books) ? undefined : books.total), line);
  draw('broken', (books) => (describeFault(books) ? books.stock + books.orders : undefined), line);
}
