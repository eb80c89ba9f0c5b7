import { expect, test } from '@jest/globals';
import { Body, Controller, Get, Header, HttpCode, Param, ParseIntPipe, Post, Query, type Type } from '@nestjs/common';
import { ApiOkResponse, ApiOperation, ApiProperty, ApiTags, DocumentBuilder, SwaggerModule } from '@nestjs/swagger';
import { Locked, LockedHandler } from 'nestjs-redis-lock';
import { NestFixture } from '../support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';

class OrderDto {
  @ApiProperty({ example: 2 })
  voucherId!: number;
}

class Receipt {
  @ApiProperty()
  id!: number;
}

const nothing: MethodDecorator = () => {};

/** Creates the same controller with the given decorators above and below those of Nest and Swagger. */
function controllerWith(above: MethodDecorator, below: MethodDecorator): Type {
  @ApiTags('orders')
  @Controller('orders')
  class OrdersController {
    @above
    @Post(':userId')
    @HttpCode(202)
    @ApiOperation({ summary: 'Buys a voucher' })
    @ApiOkResponse({ type: Receipt })
    @below
    async buy(@Param('userId', ParseIntPipe) userId: number, @Body() order: OrderDto): Promise<Receipt> {
      return { id: userId + order.voucherId };
    }

    @above
    @Get()
    @Header('cache-control', 'none')
    @below
    async all(@Query('page') page: string): Promise<Receipt[]> {
      return [{ id: Number(page) }];
    }
  }
  return OrdersController;
}

describeWithRedis('The OpenAPI document', () => {
  const fixture = NestFixture.use();

  const documentOf = async (controller: Type): Promise<unknown> => {
    const { app } = await fixture.server({ controllers: [controller] });
    return SwaggerModule.createDocument(app, new DocumentBuilder().setTitle('orders').build());
  };

  const locked = Locked((first: unknown) => `order:${String(first)}`) as MethodDecorator;
  const handler = LockedHandler('orders');

  test.each([
    ['@Locked above', locked, nothing],
    ['@Locked below', nothing, locked],
    ['@LockedHandler above', handler, nothing],
    ['@LockedHandler below', nothing, handler],
    ['both', locked, handler],
  ])('is the same as without locks: %s', async (_what, above, below) => {
    const document = await documentOf(controllerWith(above, below));
    expect(document).toEqual(await documentOf(controllerWith(nothing, nothing)));
    expect(JSON.stringify(document)).toContain('"summary":"Buys a voucher"');
  });
});
