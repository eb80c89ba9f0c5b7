import { BadRequestException, ValidationPipe, type ValidationPipeOptions } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { expect, test } from '@jest/globals';
import request from 'supertest';
import { StockController } from '../../apps/flash-sale/src/stock/stock.controller.js';
import { StockService } from '../../apps/flash-sale/src/stock/stock.service.js';

/** Posts a form to the stock route, in an app with its own global pipe. */
async function deduct(id: string, options: ValidationPipeOptions) {
  const providers = [{ provide: StockService, useValue: { deduct: (...args: number[]) => args } }];
  const module = await Test.createTestingModule({ controllers: [StockController], providers }).compile();
  const app = module.createNestApplication().useGlobalPipes(new ValidationPipe(options));
  await app.listen(0, '127.0.0.1');
  try {
    return (await request(app.getHttpServer()).post(`/stock/${id}/deduct`).send('quantity=2')).body;
  } finally {
    await app.close();
  }
}

test('a copied route takes what the global pipe of its app has converted', async () => {
  const options = { transform: true, transformOptions: { enableImplicitConversion: true } };
  expect(await deduct('7', options)).toEqual({ stock: [7, 2] });
  expect(await deduct('7.5', options)).toMatchObject({ message: 'productId must be a positive integer' });
});

test("a copied route leaves the errors of its app's own pipe alone", async () => {
  const body = await deduct('7', { exceptionFactory: () => new BadRequestException(['quantity.invalid']) });
  expect(body).toMatchObject({ message: ['quantity.invalid'] });
});
