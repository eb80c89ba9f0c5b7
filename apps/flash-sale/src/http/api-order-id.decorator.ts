import { ApiParam } from '@nestjs/swagger';

/** Describes a path parameter that holds an order's id. It has no example, because a made-up id would get a 404. */
export const ApiOrderId = (name: string): MethodDecorator =>
  ApiParam({ name, description: 'Order a voucher first, and enter the `orderId` from the response.' });
