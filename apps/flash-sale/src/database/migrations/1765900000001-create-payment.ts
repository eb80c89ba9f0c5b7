import type { MigrationInterface, QueryRunner } from 'typeorm';

export class CreatePayment1765900000001 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`
      CREATE TABLE IF NOT EXISTS payment (
        id VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY,
        orderId VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
        cents INT NOT NULL,
        bookedAt DATETIME(3) NOT NULL
      ) ENGINE=InnoDB`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE payment');
  }
}
