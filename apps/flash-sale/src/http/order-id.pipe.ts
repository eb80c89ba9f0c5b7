import { BadRequestException, Injectable, type PipeTransform } from '@nestjs/common';

/**
 * Accepts an order id only in its canonical form. The database could match `ABC` and `abc ` to the row `abc`, but each
 * would get a different lock.
 */
@Injectable()
export class OrderIdPipe implements PipeTransform<string, string> {
  transform(id: string): string {
    if (/^[0-9a-f-]{1,64}$/.test(id)) return id;
    throw new BadRequestException('This is not the id of an order');
  }
}
