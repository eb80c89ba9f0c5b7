import type { ResultSetHeader } from 'mysql2';
import { createPool } from 'mysql2/promise';
import type { Cleanup } from '../cleanup.ts';
import { queryServer } from '../servers/given-servers.ts';

export type Database = Awaited<ReturnType<typeof createDatabase>>;

/** Creates a separate database for a sale. Whoever provides the server removes it. */
export async function createDatabase(serverUrl: string, name: string, cleanup: Cleanup) {
  const url = new URL(`/${name}`, serverUrl).href;
  await queryServer(url, `CREATE DATABASE ${name}`);
  // Use a pool, because a single connection wouldn't survive a server restart.
  const connections = createPool({ uri: url, connectionLimit: 2 });
  cleanup.add(() => connections.end());

  return {
    url,

    async rows(sql: string): Promise<any[]> {
      const [rows] = await connections.query(sql);
      return rows as any[];
    },

    /** Drops the last safeguard, the unique index on user and voucher. Call it after a node has created the tables. */
    async dropIndex() {
      await connections.query('ALTER TABLE voucher_order DROP INDEX one_order_a_user');
    },

    /**
     * @param stock of the new voucher, which is on sale immediately
     * @returns the voucher's ID
     */
    async newVoucher(stock: number) {
      const [result] = await connections.query(
        'INSERT INTO seckill_voucher (total, stock, begin, end) VALUES (?, ?, UTC_TIMESTAMP() - INTERVAL 1 DAY, UTC_TIMESTAMP() + INTERVAL 1 DAY)',
        [stock, stock],
      );
      return (result as ResultSetHeader).insertId;
    },

    async soldOf(voucherId: number): Promise<{ stockLeft: number; orders: number; users: number }> {
      const [rows] = await connections.query(
        `SELECT stock AS stockLeft,
          (SELECT COUNT(buyerId) FROM voucher_order WHERE voucherId = voucher.id) AS orders,
          (SELECT COUNT(DISTINCT buyerId) FROM voucher_order WHERE voucherId = voucher.id) AS users
        FROM seckill_voucher AS voucher WHERE id = ?`,
        [voucherId],
      );
      return (rows as any[])[0];
    },
  };
}
