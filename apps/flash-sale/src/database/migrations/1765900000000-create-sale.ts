import type { MigrationInterface, QueryRunner } from 'typeorm';

export class CreateSale1765900000000 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`
      CREATE TABLE IF NOT EXISTS seckill_voucher (
        id INT AUTO_INCREMENT PRIMARY KEY,
        total INT NOT NULL,
        stock INT NOT NULL,
        begin DATETIME NOT NULL,
        end DATETIME NOT NULL
      ) ENGINE=InnoDB`);
    // A refused order has no buyer, and a unique index ignores NULL: the user may buy again.
    await runner.query(`
      CREATE TABLE IF NOT EXISTS voucher_order (
        id VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY,
        userId BIGINT NOT NULL,
        voucherId INT NOT NULL,
        status VARCHAR(16) NOT NULL DEFAULT 'pending',
        reason VARCHAR(255) NULL,
        fence BIGINT NOT NULL DEFAULT 0,
        buyerId BIGINT AS (IF(status = 'refused', NULL, userId)) VIRTUAL,
        UNIQUE INDEX one_order_a_user (voucherId, buyerId)
      ) ENGINE=InnoDB`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE voucher_order, seckill_voucher');
  }
}
