import { createPool } from 'mysql2/promise';

/** How many pieces there are at first: more than a round can sell. */
const PIECES = 10_000_000;

const TABLES = [
  'CREATE TABLE stock (id INT PRIMARY KEY, pieces INT NOT NULL)',
  'CREATE TABLE sale (id INT PRIMARY KEY AUTO_INCREMENT, stockId INT NOT NULL, KEY (stockId))',
];

/** What the route does, and its books. Only a lock keeps two callers from selling the same piece. */
export class Sales {
  #pool;

  /** @param url of the database */
  constructor(url: string) {
    this.#pool = createPool(url);
  }

  /**
   * Sells one piece, in one transaction, and returns how many are left.
   *
   * @param id of the stock
   * @param rowLock leaves the locking to the database
   */
  async sell(id: number, rowLock: '' | 'FOR UPDATE' = '') {
    const connection = await this.#pool.getConnection();
    try {
      await connection.beginTransaction();
      const [rows] = await connection.execute(`SELECT pieces FROM stock WHERE id = ? ${rowLock}`, [id]);
      const [{ pieces }] = rows as [{ pieces: number }];
      const left = pieces - 1;
      await connection.execute('UPDATE stock SET pieces = ? WHERE id = ?', [left, id]);
      await connection.execute('INSERT INTO sale (stockId) VALUES (?)', [id]);
      await connection.commit();
      return left;
    } finally {
      connection.release();
    }
  }

  async createTables() {
    for (const table of TABLES) await this.#pool.query(table);
  }

  async fill(id: number) {
    await this.#pool.execute('INSERT INTO stock VALUES (?, ?)', [id, PIECES]);
  }

  /** How many sales are missing in the stock, because two callers had read the same number. */
  async missing(id: number) {
    const [rows] = await this.#pool.execute(
      'SELECT (SELECT COUNT(*) FROM sale WHERE stockId = ?) - (? - pieces) AS missing FROM stock WHERE id = ?',
      [id, PIECES, id],
    );
    const [{ missing }] = rows as [{ missing: string }];
    return Number(missing);
  }

  async close() {
    await this.#pool.end();
  }
}
