/** @typedef {import('../src/page/reports.js').NodeReport} NodeReport */
/** @typedef {import('../src/page/reports.js').SaleReport} SaleReport */

/** The number of points in a curve: 50 s, since the server reports twice a second. */
export const POINTS = 100;
/** A node counts as gone after this many points without a report, and is removed after `FORGOTTEN` points. */
const GONE = 5;
const FORGOTTEN = 120;
/** After an outage of Redis, each node reconnects in its own time, so its silence doesn't count for this many points. */
const RECONNECTING = 10;

/**
 * @param {NonNullable<SaleReport['books']>} books
 * @returns {number | undefined} how much of the stock goes to orders in the queue; unknown without Redis
 */
export function countQueued({ stock, reserved, gate, gateStock = 0 }) {
  if (!reserved) return reserved;
  // Workers save orders while the database and then Redis are read, so `reserved` is a few off. An open gate is exact.
  return gate === 'open' ? Math.max(0, stock - gateStock) : Math.min(stock, reserved);
}

/** One node, as its reports describe it. */
class Node {
  /** The number of points since its last report. */
  silence = 0;
  /** Requests a second, over the last 50 s. @type {number[]} */
  history = [];

  /** @param {NodeReport} latest */
  constructor(latest) {
    this.latest = latest;
    this.before = latest;
  }

  /** @param {NodeReport} report */
  onReport(report) {
    this.before = this.latest;
    this.latest = report;
    this.silence = 0;
  }

  /** Makes it count as gone until its next report. */
  markGone() {
    this.silence = Math.max(this.silence, GONE + 1);
  }

  get isGone() {
    return this.silence > GONE;
  }

  /**
   * The growth of a count per second. Counts restart at 0 when the node restarts.
   *
   * @param {Exclude<keyof NodeReport, 'name' | 'at'>} count
   */
  rate(count) {
    const ms = this.latest.at - this.before.at;
    return ms > 0 && !this.isGone ? Math.max(0, (1_000 * (this.latest[count] - this.before[count])) / ms) : 0;
  }
}

/** The page's state: the nodes, and the last 50 s of the sale. */
export class Figures {
  /** By name. @type {Map<string, Node>} */
  nodes = new Map();
  /** @type {{ books: SaleReport['books'], accepted: number, turnedAway: number, reserved: number, waitMs: number }[]} */
  points = [];
  /** The number of points since the last report of any node. */
  silence = 0;
  /** The number of points since Redis was away. */
  sinceOutage = Infinity;

  /** @param {NodeReport} report */
  onReport(report) {
    this.silence = 0;
    const node = this.nodes.get(report.name);
    if (node) node.onReport(report);
    else this.nodes.set(report.name, new Node(report));
  }

  /** @param {SaleReport} sale */
  add({ books, away, deadNodes = [] }) {
    const nodes = [...this.nodes.values()];
    this.sinceOutage = away?.includes('Redis') ? 0 : this.sinceOutage + 1;
    // Reports travel through Redis, so silence means nothing while even this page's node is silent.
    if (this.silence++ < 2 && this.sinceOutage > RECONNECTING) for (const node of nodes) node.silence++;
    // A node that the demo knows to be dead is gone at once, because its silence doesn't count during an outage.
    for (const [name, node] of this.nodes) if (deadNodes.includes(name)) node.markGone();
    const sum = (/** @type {Parameters<Node['rate']>[0]} */ count) =>
      nodes.reduce((total, node) => total + node.rate(count), 0);
    // Keep the last count of reservations while Redis is unreachable.
    const reserved = (books && countQueued(books)) ?? this.points.at(-1)?.reserved ?? 0;
    this.points.push({
      books: books && { ...books, reserved },
      accepted: sum('accepted'),
      turnedAway: sum('turnedAway'),
      reserved,
      waitMs: sum('waitedMs') / (sum('locks') || 1),
    });
    for (const [name, node] of this.nodes) if (node.silence > FORGOTTEN) this.nodes.delete(name);
    for (const node of nodes) node.history = [...node.history, node.rate('requests')].slice(-POINTS);
    this.points = this.points.slice(-POINTS);
  }
}
