import { area, line } from './curves.js';
import { find, text } from './elements.js';

/** @typedef {NonNullable<import('../src/page/reports.js').SaleReport['books']>} Books */

/** The height of the line for the initial stock. The room above it shows overselling. */
const TOP = 0.88;

/** @param {Books} books @returns {string | undefined} the inconsistency, if there is one */
export function describeFault({ total, stock, orders }) {
  if (stock + orders !== total) {
    return `The books are broken: ${text(orders)} orders and ${text(stock)} in stock, but the initial stock was ${text(total)}`;
  }
  return stock < 0 ? `Oversold: ${text(orders)} orders, but the initial stock was ${text(total)}` : undefined;
}

/** @param {import('../src/page/reports.js').SaleReport} sale */
export function showBooks({ books, away }) {
  const fault = books && describeFault(books);
  find('#headline').textContent = headline(books);
  const withoutBooks = away?.includes('The database')
    ? 'What is on sale is unknown until the database answers.'
    : 'There is nothing on sale.';
  find('#verdict').textContent = fault ? `⚠ ${fault}` : books ? balance(books) : withoutBooks;
  find('#verdict').classList.toggle('trouble', fault !== undefined);
}

/** The gate's stock when it was last open, by voucher. @type {Map<number, number>} */
const gateStocks = new Map();

/** @param {Books} books @returns how many vouchers are neither sold nor reserved */
export function countLeft({ voucherId, stock, gate, gateStock = 0 }) {
  if (gate === 'open') gateStocks.set(voucherId, gateStock);
  // The gate has the most recent count, unless a purchase used another route.
  return Math.min(stock, gateStocks.get(voucherId) ?? stock);
}

/** @param {Books | undefined} books */
function headline(books) {
  if (!books) return 'Flash sale';
  const left = countLeft(books);
  return `${text(books.total - left)} sold · ${left > 0 ? text(left) : 'none'} left`;
}

/** @param {Books} books */
function balance({ total, stock, orders, reserved = 0 }) {
  const onTheirWay = reserved > 0 ? `. ${text(reserved)} more orders are on their way` : '';
  return `✓ The books balance: ${text(orders)} orders + ${text(stock)} in stock = ${text(total)}, the initial stock${onTheirWay}`;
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
