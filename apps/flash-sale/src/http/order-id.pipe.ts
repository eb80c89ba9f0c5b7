import { BadRequestException, Injectable, type PipeTransform } from '@nestjs/common';

/** Takes an order's id in its only form: the database would also find `ABC` and `abc ` under `abc`, which are three locks. */
@Injectable()
export class OrderIdPipe implements PipeTransform<string, string> {
  transform(id: string): string {
    if (/^[0-9a-f-]{1,64}$/.test(id)) return id;
    throw new BadRequestException('This is not the id of an order');
  }
}
