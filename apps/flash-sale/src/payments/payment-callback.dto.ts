import { Transform } from 'class-transformer';
import { IsInt, Matches, Max, Min } from 'class-validator';

/** The payment provider resends this until it gets a response. */
export class PaymentCallbackDto {
  /** @example 'pay_1' */
  @Matches(/^\w{1,64}$/)
  id!: string;

  // The provider may have stored a numeric order id as a number.
  /** @example '1' */
  @Transform(({ value }: { value: unknown }) => (Number.isSafeInteger(value) ? String(value) : value))
  @Matches(/^[0-9a-f-]{1,64}$/)
  orderId!: string;

  /** @example 450 */
  @IsInt()
  @Min(1)
  @Max(1_000_000_000)
  cents!: number;
}
