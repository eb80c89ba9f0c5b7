import { Column, Entity, PrimaryColumn } from 'typeorm';

/** A booked payment. Its primary key is the provider's id, so the database rejects a second booking. */
@Entity()
export class Payment {
  @PrimaryColumn({ type: 'varchar', length: 64 })
  id!: string;

  @Column({ type: 'varchar', length: 64 })
  orderId!: string;

  @Column('int')
  cents!: number;

  @Column({ type: 'datetime', precision: 3 })
  bookedAt!: Date;
}
