import { Injectable, Logger, type OnModuleInit } from '@nestjs/common';
import { LockService } from 'nestjs-redis-lock';
import { DataSource, type EntityManager } from 'typeorm';
import { localTimeZone } from '../database/migrations/1765900000003-unify-sale.js';
import { inTimeZone } from './time-zone.js';

/**
 * A database that the first release created has its sale times in the zone that `sale_settings` names. This converts
 * them and sets that zone to UTC, in one transaction. So it happens once, even if it's interrupted or two nodes try.
 */
@Injectable()
export class SaleTimesToUtc implements OnModuleInit {
  constructor(
    private readonly dataSource: DataSource,
    private readonly locks: LockService,
  ) {}

  async onModuleInit(): Promise<void> {
    const zone = await this.dataSource.transaction('READ COMMITTED', async (tx) => {
      const [{ timeZone = 'UTC' } = {}] = await tx.query<{ timeZone?: string }[]>(
        'SELECT timeZone FROM sale_settings FOR UPDATE',
      );
      if (timeZone === 'UTC') return timeZone;
      const toInstant = readZone(timeZone);
      await this.refuseRunningNodes(timeZone);
      for (const column of ['begin', 'end']) await convertColumn(tx, column, toInstant);
      await tx.query("UPDATE sale_settings SET timeZone = 'UTC'");
      return timeZone;
    });
    if (zone !== 'UTC')
      Logger.warn(`Converted the sale times from ${zone} to UTC. Insert vouchers in UTC`, 'FlashSale');
  }

  /** A node of 1.2 keeps the zone in memory, and would shift the converted times again. One running node always leads. */
  private async refuseRunningNodes(zone: string): Promise<void> {
    if (!(await this.locks.isLocked('exchange-rates'))) return;
    throw new Error(
      `Cannot convert the sale times from ${zone} to UTC while another node is running, because it would misread ` +
        'them. Stop all nodes, then start this one. A node that was killed counts as running for 10 s.',
    );
  }
}

function readZone(zone: string): (wallClock: Date) => Date {
  const problem = `Cannot convert the sale times to UTC, because their time zone "${zone}"`;
  const remedy = "Name their zone, as in UPDATE sale_settings SET timeZone = 'Asia/Shanghai', and start again.";
  // `local` stands for a zone without a name, so it can't be this node's if that has one.
  if (zone === 'local' && localTimeZone() !== 'local') throw new Error(`${problem} is another node's TZ. ${remedy}`);
  try {
    return inTimeZone(zone);
  } catch (cause) {
    throw new Error(`${problem} is unknown. ${remedy}`, { cause });
  }
}

async function convertColumn(tx: EntityManager, column: string, toInstant: (wallClock: Date) => Date): Promise<void> {
  // As text, so that the driver applies no zone of its own. 0000-00-00 is no time, and the years at the ends of the
  // column's range, which mean "always", could overflow.
  const sales = await tx.query<{ id: number; local: string }[]>(
    `SELECT id, DATE_FORMAT(${column}, '%Y-%m-%dT%TZ') AS local FROM seckill_voucher
    WHERE DAY(${column}) > 0 AND MONTH(${column}) > 0 AND YEAR(${column}) BETWEEN 1001 AND 9998 FOR UPDATE`,
  );
  for (const { id, local } of sales) {
    const utc = toInstant(new Date(local)).toISOString().slice(0, 19);
    await tx.query(`UPDATE seckill_voucher SET ${column} = ? WHERE id = ?`, [utc, id]);
  }
}
