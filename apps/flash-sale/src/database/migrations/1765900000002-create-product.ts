import type { MigrationInterface, QueryRunner } from 'typeorm';

export class CreateProduct1765900000002 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.query(`
      CREATE TABLE IF NOT EXISTS product (
        id INT PRIMARY KEY,
        name VARCHAR(255) CHARACTER SET utf8mb4 NOT NULL
      ) ENGINE=InnoDB`);
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.query('DROP TABLE product');
  }
}
