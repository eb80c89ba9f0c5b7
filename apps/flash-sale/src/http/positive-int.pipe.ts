import { BadRequestException, Injectable, type ArgumentMetadata, type PipeTransform } from '@nestjs/common';

/**
 * Accepts a positive integer only in its canonical form: `7`, but not `07`, `7.0` or `7e0`. Anything else gets a 400.
 */
@Injectable()
export class PositiveIntPipe implements PipeTransform<unknown, number> {
  transform(value: unknown, { data = 'value' }: ArgumentMetadata): number {
    // A global ValidationPipe with `transform` has made it a number already.
    const text = typeof value === 'number' ? String(value) : value;
    const number = typeof text === 'string' && /^[1-9]\d*$/.test(text) ? Number(text) : NaN;
    if (Number.isSafeInteger(number)) return number;
    throw new BadRequestException(`${data} must be a positive integer`);
  }
}
