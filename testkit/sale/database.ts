import { createPool } from 'mysql2/promise';
import { queryServer } from '../servers/given-servers.ts';

/** @typedef {Awaited<ReturnType<typeof createDatabase>>} Database */

/**
 * Creates a separate database for a sale. Whoever provides the server removes it.
 *
 * @param {string} serverUrl
 * @param {string} name
 * @param {import('../cleanup.ts').Cleanup} cleanup
 */
export async function createDatabase(serverUrl, name, cleanup) {
  const url = new URL(`/${name}`, serverUrl).href;
  await queryServer(url, `CREATE DATABASE ${name}`);
  // Use a pool, because a single connection wouldn't survive a server restart.
  const connections = createPool({ uri: url, connectionLimit: 2 });
  cleanup.add(() => connections.end());

  return {
    url,

    /** @param {string} sql @returns {Promise<any[]>} */
    async rows(sql) {
      const [rows] = await connections.query(sql);
      return /** @type {any[]} */ (rows);
    },

    /** Drops the last safeguard, the unique index on user and voucher. Call it after a node has created the tables. */
    async dropIndex() {
      await connections.query('ALTER TABLE voucher_order DROP INDEX one_order_a_user');
    },

    /** @param {number} stock of the new voucher, which is on sale immediately @returns the voucher's ID */
    async newVoucher(stock) {
      const [result] = await connections.query(
        'INSERT INTO seckill_voucher (total, stock, begin, end) VALUES (?, ?, UTC_TIMESTAMP() - INTERVAL 1 DAY, UTC_TIMESTAMP() + INTERVAL 1 DAY)',
        [stock, stock],
      );
      return /** @type {import('mysql2').ResultSetHeader} */ (result).insertId;
    },

    /** @param {number} voucherId @returns {Promise<{ stockLeft: number, orders: number, users: number }>} */
    async soldOf(voucherId) {
      const [rows] = await connections.query(
        `SELECT stock AS stockLeft,
          (SELECT COUNT(buyerId) FROM voucher_order WHERE voucherId = voucher.id) AS orders,
          (SELECT COUNT(DISTINCT buyerId) FROM voucher_order WHERE voucherId = voucher.id) AS users
        FROM seckill_voucher AS voucher WHERE id = ?`,
        [voucherId],
      );
      return /** @type {any[]} */ (rows)[0];
    },
  };
}
