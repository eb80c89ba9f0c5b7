import { normalizeLevel } from './sql-parsing.js';

/** MySQL 8 has only the first name, and MariaDB before 11.1 only the second. */
export const SHOW_MYSQL_LEVEL =
  "SHOW SESSION VARIABLES WHERE Variable_name IN ('transaction_isolation', 'tx_isolation')";

const MYSQL_VARIABLE = /\b(?:transaction|tx)_isolation\b/u;
const LEVEL = /repeatable.read|read.(?:un)?committed|serializable/iu;

/** The isolation level that the connections of one client give a transaction which names none. */
export class DefaultLevel {
  /** The level in the last reply. It stands in for a reply that doesn't come. */
  last: string | undefined;
  /** On MySQL, `SHOW` takes several times as long as a `SELECT`. So it's sent only until it has named the variable. */
  private variable: string | undefined;

  constructor(private readonly show: string) {}

  /** Asks one connection, and resolves with undefined if that fails. */
  async ask(query: (sql: string) => unknown): Promise<string | undefined> {
    const { variable } = this;
    // Each driver's reply has a shape of its own, and an ORM's plugins can change it.
    const send = async (): Promise<string> =>
      JSON.stringify(await query(variable ? `SELECT @@${variable}` : this.show), decodeBuffer);
    const reply = await send().catch(() => '');
    const [level] = LEVEL.exec(reply) ?? [];
    this.variable = level && (variable ?? MYSQL_VARIABLE.exec(reply)?.[0]);
    return level && (this.last = normalizeLevel(level));
  }
}

/** With mysql2's `typeCast: false` or a binary character set, text arrives in a Buffer, whose JSON lists its bytes. */
function decodeBuffer(this: Record<string, unknown>, key: string, value: unknown): unknown {
  return Buffer.isBuffer(this[key]) ? this[key].toString() : value;
}

/** Whether a level, in any ORM's spelling, is known to show a late lock the previous holder's update. */
export function isSafeLevel(level: string | undefined): boolean {
  return level !== undefined && /committed|serializable/iu.test(level);
}
