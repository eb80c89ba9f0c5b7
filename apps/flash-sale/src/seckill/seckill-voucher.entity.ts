import { Column, Entity, PrimaryGeneratedColumn, type ValueTransformer } from 'typeorm';

/** Reads a date such as MariaDB's 0000-00-00 as long past. No time is after an invalid Date, so a sale would never end. */
const transformer: ValueTransformer = {
  to: (date: Date) => date,
  from: (date: Date) => (Number.isNaN(Number(date)) ? new Date(0) : date),
};

/** A voucher that is sold in a flash sale. Its stock and its orders always add up to `total`. */
@Entity()
export class SeckillVoucher {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column('int')
  total!: number;

  @Column('int')
  stock!: number;

  /** `begin` and `end` are stored in the time zone that `sale_settings` names, which is UTC in a new database. */
  @Column('datetime', { transformer })
  begin!: Date;

  @Column('datetime', { transformer })
  end!: Date;
}
