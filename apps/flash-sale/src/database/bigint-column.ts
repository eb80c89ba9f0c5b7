import { Column } from 'typeorm';

/** A BIGINT column that is read as a number. User ids and fencing tokens stay below 2^53. */
export const BigintColumn = (options: { default?: number } = {}): PropertyDecorator =>
  Column({ ...options, type: 'bigint', transformer: { to: (value: number) => value, from: Number } });
