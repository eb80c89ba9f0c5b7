import { BadRequestException } from '@nestjs/common';

/** Why the sale refuses an order. */
export const refusals = {
  early: 'The sale has not begun',
  late: 'The sale is over',
  purchased: 'User has already purchased',
  soldOut: 'Out of stock',
} as const;

export type Refusal = keyof typeof refusals;

export class RefusedException extends BadRequestException {
  /** @param orderId the id of the user's existing order */
  constructor(refusal: Refusal, orderId?: string) {
    super({ statusCode: 400, message: refusals[refusal], error: 'Bad Request', orderId });
  }
}
