import { ValidationPipe } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { expect, test } from '@jest/globals';
import request from 'supertest';
import { StockController } from '../../apps/flash-sale/src/stock/stock.controller.js';
import { StockService } from '../../apps/flash-sale/src/stock/stock.service.js';

test('a copied route takes what the global pipe of its app has converted', async () => {
  const providers = [{ provide: StockService, useValue: { deduct: (...args: number[]) => args } }];
  const module = await Test.createTestingModule({ controllers: [StockController], providers }).compile();
  const pipe = new ValidationPipe({ transform: true, transformOptions: { enableImplicitConversion: true } });
  const app = module.createNestApplication().useGlobalPipes(pipe);
  await app.listen(0, '127.0.0.1');
  const deduct = async (id: string) =>
    (
      await request(await app.getUrl())
        .post(`/stock/${id}/deduct`)
        .send('quantity=2')
    ).body;
  try {
    expect(await deduct('7')).toEqual({ stock: [7, 2] });
    expect(await deduct('7.5')).toMatchObject({ message: 'productId must be a positive integer' });
  } finally {
    await app.close();
  }
});
