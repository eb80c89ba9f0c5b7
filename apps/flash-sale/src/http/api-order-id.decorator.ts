import { ApiParam } from '@nestjs/swagger';

/** Describes a path parameter that holds an order's id. */
export const ApiOrderId = (name: string): MethodDecorator =>
  ApiParam({ name, example: '1', description: 'Order a voucher first, and enter the `orderId` from the response.' });
